/**
 * rpc: the gRPC edge. The services of protos/themis/v1, served and called.
 *
 *   bare/        `themis/1`, the transport between Themis processes; all others use grpc-js
 *   RpcServer    runs methods; shardingService() and others make them of handlers
 *   RpcClient    makes channels, each to one peer: calls, and sessions that carry frames
 *   GrpcNetwork  packets between nodes
 *
 * Invariants:
 * - Errors cross the network with their code. A call ends exactly once, by its deadline at the
 *   latest.
 * - Handlers and callers do not depend on the transport. grpc-js is loaded by `import()` alone.
 * - Received data is bounded before it is buffered.
 *
 * May import: base, config, io, telemetry, kernel, codec, resilience, security, discovery, session.
 */

export {
  clusterAt,
  clusterOf,
  type KnownCluster,
  statusOf,
} from './client/cluster-questions.js';
export { refusalOf } from './client/connector.js';
export type { Dial } from './client/dial.js';
export { MetadataClient } from './client/metadata-client.js';
export type { RpcChannel } from './client/rpc-channel.js';
export { RpcClient } from './client/rpc-client.js';
export { certifiedPeer, followCertificates, serverTls } from './credentials.js';
export type {
  CommitOperation as RequestedOperation,
  WriteOperation as RequestedWrite,
} from './generated/themis/v1/common.js';
export { rolesFor } from './method-rights.js';
export { GrpcNetwork } from './network/grpc-network.js';
export { auditing, sessionGuard } from './server/audit.js';
export { callMetrics } from './server/call-metrics.js';
export type { Interceptor } from './server/call-runner.js';
export { fullText } from './server/connection-quota.js';
export { failureLog } from './server/failure-log.js';
export { RpcServer } from './server/rpc-server.js';
export { type Peer, peerText } from './server-stream.js';
export { healthService, ServingStatus } from './services/health-service.js';
export { metadataService } from './services/metadata-service.js';
export { startOf, startText } from './services/node-start.js';
export { reflectionService } from './services/reflection-service.js';
export {
  type ShardingHandlers,
  shardingService,
} from './services/sharding-service.js';
export {
  type LeaseHandlers,
  leaseService,
  type TransactionHandlers,
  transactionService,
} from './services/unary-services.js';
