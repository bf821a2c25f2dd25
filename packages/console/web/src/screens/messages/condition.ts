import { ApiError } from '../../data/http.ts';
import type { Question, Verdicts } from './condition-worker.ts';

const WORKER_MS = 5000;
const ERROR_CHARS_MAX = 200;

/** Runs a script in a worker of its own, which is ended if it takes too long. @throws ApiError */
export async function judge(question: Question): Promise<Verdicts> {
  const worker = new Worker(new URL('./condition-worker.ts', import.meta.url));
  let timer: number | undefined;
  try {
    // The script can post whatever it likes.
    const answer = await new Promise<Partial<Verdicts> | null>((resolve, reject) => {
      const fail = (detail: string): void => reject(new ApiError(400, 'The JavaScript has failed', detail));
      timer = setTimeout(() => fail(`It did not end within ${WORKER_MS / 1000} s.`), WORKER_MS);
      worker.addEventListener('message', ({ data }: MessageEvent<Partial<Verdicts> | null>) => resolve(data));
      worker.addEventListener('error', (event) => {
        event.preventDefault();
        fail(event instanceof ErrorEvent ? event.message : 'Its worker could not be loaded.');
      });
      worker.postMessage(question);
    });
    return {
      met: question.messages.map((_, at) => answer?.met?.[at] === true),
      failed: Number(answer?.failed) || 0,
      error: typeof answer?.error === 'string' ? answer.error.slice(0, ERROR_CHARS_MAX) : null,
    };
  } finally {
    clearTimeout(timer);
    worker.terminate();
  }
}

let typed: string | null = null;

/** A script in a link is not run until the user has seen it in the form, and submitted that. */
export function allowScript(script: string): void {
  typed = script;
}

export function isAllowed(script: string): boolean {
  return script === typed;
}
