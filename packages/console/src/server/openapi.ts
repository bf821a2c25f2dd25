import type { TObject } from 'typebox';
import type { Operation } from '../api/route.ts';
import { ProblemDetails } from '../api/schemas/common.ts';

const VERSION = '1';
const PROBLEM = {
  description: 'Problem details (RFC 9457).',
  content: { 'application/problem+json': { schema: ProblemDetails } },
};

/** The description of the API in OpenAPI 3.1, whose schemas are JSON Schema, as those of the routes are. */
export function describeApi(operations: readonly Operation[], cookieName: string, url?: URL): object {
  const paths: Record<string, Record<string, object>> = {};
  for (const operation of operations) {
    const path = `/v1${operation.path.replaceAll(/:(\w+)/g, '{$1}')}`;
    (paths[path] ??= {})[operation.method.toLowerCase()] = describeOperation(operation);
  }
  const schemas: Record<string, unknown> = {};
  return {
    openapi: '3.1.0',
    info: { title: 'LedgerMQ', version: VERSION, license: { name: 'Apache-2.0', identifier: 'Apache-2.0' } },
    // A proxy may serve the console below a path.
    servers: [{ url: `${url?.pathname.replace(/\/$/, '') ?? ''}/api` }],
    security: [{ keys: [] }, { session: [] }, {}],
    paths: withReferences(paths, schemas),
    components: {
      responses: withReferences({ Problem: PROBLEM }, schemas),
      schemas,
      securitySchemes: {
        keys: { type: 'http', scheme: 'basic', description: 'The access key and secret key of a user.' },
        session: { type: 'apiKey', in: 'cookie', name: cookieName },
      },
    },
  };
}

function describeOperation({ id, summary, path, params, query, body, answer }: Operation): object {
  const problem = { $ref: '#/components/responses/Problem' };
  const content = answer ? { 'application/json': { schema: answer } } : { 'application/x-ndjson': {} };
  return {
    operationId: id,
    summary,
    tags: [path.split('/')[1]],
    parameters: [...parametersOf('path', params), ...parametersOf('query', query)],
    requestBody: body && {
      required: requiredOf(body).length > 0,
      content: { 'application/json': { schema: body } },
    },
    responses: { 200: { description: summary, content }, '4XX': problem, 500: problem, 503: problem },
  };
}

function parametersOf(place: 'path' | 'query', fields: TObject | undefined): object[] {
  if (fields === undefined) return [];
  const required = requiredOf(fields);
  return Object.entries(fields.properties).map(([name, schema]) => ({
    name,
    in: place,
    required: required.includes(name),
    schema,
  }));
}

function requiredOf(schema: TObject): readonly string[] {
  return schema.required ?? [];
}

/** Moves each schema that has a title into `schemas`, so that generated clients have one type for it. */
function withReferences(value: unknown, schemas: Record<string, unknown>): unknown {
  if (Array.isArray(value)) return value.map((item) => withReferences(item, schemas));
  if (typeof value !== 'object' || value === null) return value;
  const copy = Object.fromEntries(
    Object.entries(value).map(([key, one]) => [key, withReferences(one, schemas)]),
  );
  const { title } = copy;
  if (typeof title !== 'string') return copy;
  if (title in schemas && JSON.stringify(schemas[title]) !== JSON.stringify(copy))
    throw new Error(`two schemas have the title ${title}`);
  schemas[title] = copy;
  return { $ref: `#/components/schemas/${title}` };
}
