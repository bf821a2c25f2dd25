export { ClientPlaces } from './client-places.ts';
export type { Refusal } from './client-places.ts';
export { ConnectionError } from './connection-error.ts';
export type { ConnectionErrorCode } from './connection-error.ts';
export { CONNECTION_DEFAULTS } from './connection-options.ts';
export type { ConnectionOptions, PeerLimits } from './connection-options.ts';
export { Connection } from './connection.ts';
export type { ConnectionHandler } from './connection.ts';
export { connect } from './connect.ts';
export { DeferredTasks } from './deferred-tasks.ts';
export { freePorts, isPortFree } from './free-ports.ts';
export type { Requester } from './in-flight.ts';
export { Listener } from './listener.ts';
export type { ListenerHandler, ListenerOptions } from './listener.ts';
export { MemoryBudget } from './memory-budget.ts';
export type { MemoryHolder } from './memory-budget.ts';
export { nodeNet } from './node-net.ts';
export type {
  NetPorts,
  Network,
  ServerPort,
  SocketEvents,
  SocketPort,
  TlsAcceptEvents,
  TlsAcceptor,
  TlsConnector,
  TlsDialing,
} from './ports.ts';
export { writeProxyHeader } from './proxy-header.ts';
export type { ProxiedConnection } from './proxy-header.ts';
export { RejectionLog, REJECTIONS } from './rejection-log.ts';
export type { Rejection } from './rejection-log.ts';
export { RepeatingTimer } from './repeating-timer.ts';
export { tlsNetwork } from './tls/tls-network.ts';
export type { TlsIdentity } from './tls/tls-network.ts';
export type { TlsOptions } from './tls/client-tls.ts';
export { TurnFlush } from './turn-flush.ts';
export type { Flushable, Resumable } from './turn-flush.ts';
