/**
 * Access rights of the methods of gRPC and of the admin API. A method that does the work of a
 * session's call names that row, and has its right. A method that is not listed is refused.
 */
import { type Right, type Role, rolesIn } from '../security/index.js';
import { methods as rows, type SessionMethod } from '../session/index.js';

/** The methods that have a row, by their names in gRPC: `/package.Service/Method`. */
const methodRows = new Map<string, SessionMethod>([
  ['/themis.v1.LeaseService/Acquire', rows.lease],
  ['/themis.v1.LeaseService/List', rows.leaseStatus],
  ['/themis.v1.LeaseService/Release', rows.lease],
  ['/themis.v1.LeaseService/Renew', rows.lease],
  ['/themis.v1.LeaseService/Write', rows.commit],
  ['/themis.v1.ShardingService/Batch', rows.writeInSession],
  ['/themis.v1.ShardingService/Delete', rows.writeInSession],
  ['/themis.v1.ShardingService/Get', rows.get],
  ['/themis.v1.ShardingService/Increment', rows.commit],
  ['/themis.v1.ShardingService/Put', rows.writeInSession],
  ['/themis.v1.ShardingService/Scan', rows.openCursor],
  ['/themis.v1.ShardingService/Status', rows.report],
  ['/themis.v1.ShardingService/Watch', rows.nextChanges],
  ['/themis.v1.TransactionService/ListUnfinished', rows.unfinishedCommits],
  ['/themis.v1.TransactionService/Read', rows.trackReads],
  ['/themis.v1.TransactionService/Resolve', rows.resolveCommit],
  ['/themis.v1.TransactionService/Write', rows.commit],
  ['GET /admin/events', rows.events],
  ['GET /admin/sagas', rows.openCursor],
  ['GET /admin/transactions', rows.unfinishedCommits],
]);

/** The methods that no session has. */
const otherRights = new Map<string, Right>([
  ['/themis.v1.ConsensusService/Deliver', 'node'],
  ['/themis.v1.MetadataService/DrainNode', ['admin']],
  ['/themis.v1.MetadataService/FenceNode', ['admin']],
  ['/themis.v1.MetadataService/Introduce', 'node'],
  ['/themis.v1.MetadataService/Join', 'node'],
  ['/themis.v1.MetadataService/KeepNode', ['admin']],
  ['/themis.v1.MetadataService/MoveReplica', ['admin']],
  ['/themis.v1.MetadataService/SetReplicas', ['admin']],
  ['/themis.v1.MetadataService/SplitShard', ['admin']],
  ['/themis.v1.MetadataService/RemoveNode', ['admin']],
  ['/themis.v1.MetadataService/WatchCluster', 'peer'],
  // Calls inside it are checked one by one, by their rows.
  ['/themis.v1.ShardingService/Session', 'peer'],
  // The admin API's other calls change nothing and show no keys, and are open like the probes.
  ['GET /admin/repair/{id}', ['admin']],
  ['POST /admin/repair', ['admin']],
  ['POST /admin/repair/scan', ['admin']],
  ['/grpc.health.v1.Health/Check', 'peer'],
  ['/grpc.health.v1.Health/List', 'peer'],
  ['/grpc.health.v1.Health/Watch', 'peer'],
  ['/grpc.reflection.v1.ServerReflection/ServerReflectionInfo', 'peer'],
  ['/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo', 'peer'],
]);

export function rightOf(method: string): Right | null {
  return methodRows.get(method)?.right ?? otherRights.get(method) ?? null;
}

/** The roles that a client needs for a method; empty when no role allows it. */
export function rolesFor(method: string): readonly Role[] {
  return rolesIn(rightOf(method));
}
