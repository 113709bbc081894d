/**
 * rpc: the gRPC edge. The services of protos/themis/v1, served and called.
 *
 *   bare/        `themis/1`, the transport between Themis processes; all others use grpc-js
 *   RpcServer    runs methods; shardingService() and others make them of handlers
 *   RpcClient    makes channels, each to one peer: calls, and sessions that carry frames
 *   PeerNetwork  packets between nodes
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
} from './client/cluster-questions.ts';
export { refusalOf } from './client/connector.ts';
export type { Dial } from './client/dial.ts';
export { MetadataClient } from './client/metadata-client.ts';
export type { RpcChannel } from './client/rpc-channel.ts';
export { RpcClient } from './client/rpc-client.ts';
export { certifiedPeer, followCertificates, serverTls } from './credentials.ts';
export type {
  CommitOperation as RequestedOperation,
  WriteOperation as RequestedWrite,
} from './generated/themis/v1/common.ts';
export { rolesFor } from './method-rights.ts';
export { PeerNetwork } from './network/peer-network.ts';
export { auditing, sessionGuard } from './server/audit.ts';
export { callMetrics } from './server/call-metrics.ts';
export type { Interceptor } from './server/call-runner.ts';
export { fullText } from './server/connection-quota.ts';
export { failureLog } from './server/failure-log.ts';
export { RpcServer } from './server/rpc-server.ts';
export { type Peer, peerText } from './server-stream.ts';
export { healthService, ServingStatus } from './services/health-service.ts';
export { metadataService } from './services/metadata-service.ts';
export { startOf, startText } from './services/node-start.ts';
export { reflectionService } from './services/reflection-service.ts';
export {
  type ShardingHandlers,
  shardingService,
} from './services/sharding-service.ts';
export {
  type LeaseHandlers,
  leaseService,
  type TransactionHandlers,
  transactionService,
} from './services/unary-services.ts';
