import type { Static, TObject } from 'typebox';
import type { Caller } from '../callers/caller.ts';
import type { ResponseGaps } from '../callers/gaps.ts';
import type { NodeControl } from '../callers/node-control.ts';
import type { Display } from '../display/display.ts';
import type { RequestMemory } from './request-memory.ts';

type Of<Schema> = Schema extends TObject ? Static<Schema> : undefined;
type Frozen<Value> = Value extends object ? { readonly [Key in keyof Value]: Frozen<Value[Key]> } : Value;

/** What a handler returns. */
export type Result<Answer> = Frozen<Omit<Answer, 'missing'>>;

/** A request that has passed all guards and fits its schemas. */
export interface Call<Params = unknown, Query = unknown, Body = unknown> {
  readonly params: Params;
  readonly query: Query;
  readonly body: Body;
  /** Reaches the cluster with the keys of the user. */
  readonly caller: Caller;
  readonly display: Display;
  /** Becomes `missing` in the response. */
  readonly gaps: ResponseGaps;
  readonly nodes: NodeControl;
  readonly memory: RequestMemory;
  /** Aborted when the client has gone. */
  readonly signal: AbortSignal;
}

/** What `/api/openapi.json` says about a route. */
export interface Operation<
  Params = TObject | undefined,
  Query = TObject | undefined,
  Body = TObject | undefined,
> {
  /** Everything but GET is a change, which a read-only console allows only as a dry run. */
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  /** Below `/api/v1`, such as `/topics/:topic`. */
  readonly path: string;
  /** The name of the operation in generated clients. */
  readonly id: string;
  readonly summary: string;
  readonly params?: Params;
  readonly query?: Query;
  readonly body?: Body;
  /** Default: 64 KiB. */
  readonly bodyBytesMax?: number;
  /** Sends and receives, which come too often to read all figures again after each. */
  readonly isTraffic?: true;
  /** Null for a download of JSON lines. */
  readonly answer: TObject | null;
}

/** A file with one JSON value in each line. */
export interface Download {
  readonly fileName: string;
  readonly lines: AsyncIterable<object>;
}

export interface Route extends Operation {
  handle(call: Call): Promise<object>;
}

type Typed<Params, Query, Body, Value> = Omit<Operation<Params, Query, Body>, 'answer'> & {
  handle(call: Call<Of<Params>, Of<Query>, Of<Body>>): Promise<Value>;
};

export function route<
  Answer extends TObject,
  Params extends TObject | undefined = undefined,
  Query extends TObject | undefined = undefined,
  Body extends TObject | undefined = undefined,
>(
  definition: { readonly answer: Answer } & Typed<Params, Query, Body, NoInfer<Result<Static<Answer>>>>,
): Route {
  return definition;
}

export function download<
  Params extends TObject | undefined = undefined,
  Query extends TObject | undefined = undefined,
>(definition: Omit<Typed<Params, Query, undefined, Download>, 'method'>): Route {
  return { ...definition, method: 'GET', answer: null };
}
