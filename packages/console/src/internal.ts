// For the command line; may change in any release.
export type { AdminPortTasks, PlannedChange } from './callers/node-control.ts';
export { protobufTypes } from './display/protobuf.ts';
export { Problem } from './errors.ts';
export { startConsole, type ConsoleServer } from './server/console-server.ts';
export type { ConsoleOptions } from './server/options.ts';
