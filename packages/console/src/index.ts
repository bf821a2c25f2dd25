export type { ProcessTable, Supervisor } from './callers/local-nodes.ts';
export { NodeProcesses } from './callers/node-processes.ts';
export { protobufTypes } from './display/protobuf.ts';
export { Problem } from './errors.ts';
export { consoleForSockets, startConsole, type ConsoleServer } from './server/console-server.ts';
export type { ConsoleOptions } from './server/options.ts';
