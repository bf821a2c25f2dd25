import { API, type ApiRequest } from '../data/http.ts';

const BODY_CHARS_MAX = 1000;

function quoted(text: string): string {
  return `'${text.replaceAll("'", `'\\''`)}'`;
}

/** In ASCII, so that a terminal takes nothing in it for a key. */
function jsonOf(body: unknown): string {
  const escaped = (unit: string): string => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return JSON.stringify(body).replaceAll(/[^ -~]/g, escaped);
}

/** The request as a command; for a dry run, the change itself. Null if it is too long to show. */
export function curlOf(request: ApiRequest | undefined, user: string | null): string | null {
  if (request === undefined) return null;
  const { path, method = 'GET', body } = request;
  const url = new URL(API + path, location.href);
  url.searchParams.delete('dryRun');
  const json = body === undefined ? '' : jsonOf(body);
  if (json.length > BODY_CHARS_MAX) return null;
  const data = json === '' ? '' : ` -H 'content-type: application/json' -d ${quoted(json)}`;
  const keys = user === null ? '' : `-u ${quoted(user)} `;
  return `curl ${keys}${method === 'GET' ? '' : `-X ${method} `}${quoted(url.href)}${data}`;
}
