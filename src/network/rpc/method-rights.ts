/**
 * Access rights of the methods of gRPC and of the admin API. A method that does the work of a
 * session's call names that row, and has its right. A method that is not listed is refused.
 */
import { type Confinement, type Right, type Role, rolesIn } from '../security/index.ts';
import { checkTargets, methods as rows, type SessionMethod } from '../session/index.ts';
import * as targets from './request-targets.ts';

/**
 * The methods that have a row, by their names in gRPC: `/package.Service/Method`. Beside the row
 * stands the rule for confined clients: the targets of the request, which must all be inside.
 */
const methodRows = new Map<string, readonly [SessionMethod, targets.RequestTargets | 'refused']>([
  ['/themis.v1.LeaseService/Acquire', [rows.lease, targets.ofName]],
  ['/themis.v1.LeaseService/Commit', [rows.commit, targets.ofFencedCommit]],
  ['/themis.v1.LeaseService/List', [rows.leaseStatus, targets.none]],
  ['/themis.v1.LeaseService/Release', [rows.lease, targets.ofLease]],
  ['/themis.v1.LeaseService/Renew', [rows.lease, targets.ofLease]],
  ['/themis.v1.LeaseService/Write', [rows.commit, targets.ofFencedWrite]],
  ['/themis.v1.ShardingService/Batch', [rows.writeInSession, targets.ofBatch]],
  ['/themis.v1.ShardingService/Commit', [rows.commit, targets.ofCommit]],
  ['/themis.v1.ShardingService/Delete', [rows.writeInSession, targets.ofDeleted]],
  ['/themis.v1.ShardingService/Get', [rows.get, targets.ofKey]],
  ['/themis.v1.ShardingService/Increment', [rows.commit, targets.ofKey]],
  ['/themis.v1.ShardingService/Put', [rows.writeInSession, targets.ofKey]],
  ['/themis.v1.ShardingService/Scan', [rows.openCursor, targets.ofRange]],
  ['/themis.v1.ShardingService/Status', [rows.report, targets.none]],
  ['/themis.v1.ShardingService/Watch', [rows.nextChanges, targets.ofRange]],
  ['/themis.v1.TransactionService/ListUnfinished', [rows.unfinishedCommits, 'refused']],
  ['/themis.v1.TransactionService/Read', [rows.trackReads, targets.ofKeys]],
  ['/themis.v1.TransactionService/Resolve', [rows.resolveCommit, 'refused']],
  ['/themis.v1.TransactionService/Write', [rows.commit, targets.ofWrite]],
  ['GET /admin/events', [rows.events, 'refused']],
  ['GET /admin/sagas', [rows.openCursor, 'refused']],
  ['GET /admin/transactions', [rows.unfinishedCommits, 'refused']],
]);

/** The methods that no session has. A confined client has only those that need no role. */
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
  return methodRows.get(method)?.[0].right ?? otherRights.get(method) ?? null;
}

/** The roles that a client needs for a method; empty when no role allows it. */
export function rolesFor(method: string): readonly Role[] {
  return rolesIn(rightOf(method));
}

/**
 * For a method that needs a role, before its request has arrived; `checkConfined` must follow.
 * Throws THEMIS_PERMISSION_DENIED.
 */
export function authorizeConfined(confinement: Confinement, method: string): void {
  const [row, rule = 'refused'] = methodRows.get(method) ?? [];
  if (row === undefined || rule === 'refused') throw confinement.refusalOfCall(method);
  confinement.requireRoles(method, row.right);
}

/** Checks the targets of the decoded request, and throws as `checkTargets`. */
export function checkConfined(
  confinement: Confinement,
  method: string,
  request: unknown,
  full?: readonly string[],
): void {
  const [row, rule] = methodRows.get(method) ?? [];
  if (row === undefined || typeof rule !== 'function') return;
  checkTargets(confinement, rolesIn(row.right), rule(request as never), full);
}
