/** A request that failed, described as the API's problem details do. Status 0 means that no answer came. */
export class ApiError extends Error {
  readonly status: number;
  readonly title: string;
  /** Of a change: neither the console nor the cluster has said that nothing was changed. */
  readonly mayHaveHappened: boolean;

  constructor(status: number, title: string, detail: string, code?: string) {
    super(detail);
    this.mayHaveHappened = code === undefined || (status >= 500 && code !== 'unavailable');
    this.status = status;
    this.title = title;
  }
}

/** Relative, so that the console also works below a path of a reverse proxy. */
export const API = 'api/v1/';
/** Changes have no limit: resending many letters at a low rate takes long. */
const READ_TIMEOUT_MS = 30_000;

/** `outdated`: the views are to read again. `changed`: a change has ended. `refused`: the session has ended. */
export const events = new EventTarget();

const REQUESTS = new WeakMap<object, ApiRequest>();

interface RequestOptions {
  readonly method?: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  readonly body?: unknown;
  readonly signal?: AbortSignal;
}

export interface ApiRequest extends RequestOptions {
  readonly path: string;
}

async function problemOf(response: Response): Promise<ApiError> {
  // A proxy in between may answer with something other than JSON.
  const { title, detail, code } = (await response.json().catch(() => ({}))) as Record<
    string,
    string | undefined
  >;
  return new ApiError(
    response.status,
    title ?? `HTTP ${response.status}`,
    detail ?? response.statusText,
    code,
  );
}

export function asApiError(error: unknown): ApiError {
  if (error instanceof ApiError) return error;
  return new ApiError(
    0,
    'The console does not respond',
    'Check that `ledgermq up` or `ledgermq console` still runs.',
  );
}

export async function request<Answer>({ path, method = 'GET', body, signal }: ApiRequest): Promise<Answer> {
  const timeout = method === 'GET' ? AbortSignal.timeout(READ_TIMEOUT_MS) : undefined;
  const response = await fetch(API + path, {
    method,
    signal: AbortSignal.any([timeout, signal].filter((one) => one !== undefined)),
    ...(body === undefined
      ? {}
      : { headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) }),
  });
  if (response.status === 401 && path !== 'session') events.dispatchEvent(new Event('refused'));
  if (!response.ok) throw await problemOf(response);
  const answer = (await response.json()) as object;
  REQUESTS.set(answer, { path, method, body });
  return answer as Answer;
}

/** The request to which this is the answer. */
export function requestOf(answer: object): ApiRequest | undefined {
  return REQUESTS.get(answer);
}

export function readAgain(): void {
  events.dispatchEvent(new Event('outdated'));
}

export interface Outcome {
  readonly tone: 'good' | 'warning' | 'critical';
  readonly title: string;
  readonly text: string;
}

/** Makes all views read again, and shows how a change has ended. */
export function announceChange(outcome: Outcome): void {
  readAgain();
  events.dispatchEvent(new CustomEvent('changed', { detail: outcome }));
}
