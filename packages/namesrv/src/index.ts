export { namesrvDefaults } from './config.ts';
export { KvConfig } from './kv/kv-config.ts';
export type { KvStore } from './kv/kv-store.ts';
export { Namesrv } from './namesrv.ts';
export type { ProcessorPorts, RequestContext } from './processors/processor.ts';
export { handleRequest } from './processors/request-processor.ts';
export { RouteTable } from './routes/route-table.ts';
