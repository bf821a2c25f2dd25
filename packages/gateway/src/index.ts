export { Gateway, type GatewayGroup, type GatewayOptions } from './gateway.ts';
export type { GrpcOptions } from './grpc/grpc-port.ts';
