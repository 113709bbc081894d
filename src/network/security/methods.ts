/**
 * Access rights by method. A method that is not in the table is refused, so a new one needs a line
 * here.
 *
 * Names are those of gRPC, `/package.Service/Method`. Roles do not include each other.
 */
import type { CertificateIdentity, Role } from './identity.js';

/** `peer`: every node and client of the cluster. `node`: nodes alone. Or all of these roles. */
export type Right = 'peer' | 'node' | readonly Role[];

const methodRights: ReadonlyMap<string, Right> = new Map<string, Right>([
  ['/themis.v1.ConsensusService/Deliver', 'node'],
  ['/themis.v1.LeaseService/Acquire', ['read', 'write']],
  ['/themis.v1.LeaseService/List', ['read']],
  ['/themis.v1.LeaseService/Release', ['read', 'write']],
  ['/themis.v1.LeaseService/Renew', ['read', 'write']],
  ['/themis.v1.LeaseService/Write', ['read', 'write']],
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
  ['/themis.v1.ShardingService/Batch', ['write']],
  ['/themis.v1.ShardingService/Delete', ['write']],
  ['/themis.v1.ShardingService/Get', ['read']],
  ['/themis.v1.ShardingService/Put', ['write']],
  ['/themis.v1.ShardingService/Scan', ['read']],
  // Calls inside it are checked one by one: see session/calls/table.ts.
  ['/themis.v1.ShardingService/Session', 'peer'],
  ['/themis.v1.ShardingService/Status', 'peer'],
  ['/themis.v1.ShardingService/Watch', ['read']],
  ['/themis.v1.TransactionService/ListUnfinished', ['read']],
  ['/themis.v1.TransactionService/Read', ['read']],
  ['/themis.v1.TransactionService/Resolve', ['read', 'write']],
  ['/themis.v1.TransactionService/Write', ['read', 'write']],
  // The admin API. Its other calls change nothing and show no keys, and are open like the probes.
  ['GET /admin/events', ['read']],
  ['GET /admin/sagas', ['read']],
  ['GET /admin/transactions', ['read']],
  ['GET /admin/repair/{id}', ['admin']],
  ['POST /admin/repair', ['admin']],
  ['POST /admin/repair/scan', ['admin']],
  ['/grpc.health.v1.Health/Check', 'peer'],
  ['/grpc.health.v1.Health/List', 'peer'],
  ['/grpc.health.v1.Health/Watch', 'peer'],
  ['/grpc.reflection.v1.ServerReflection/ServerReflectionInfo', 'peer'],
  ['/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo', 'peer'],
]);

/**
 * Nodes may call every method that has a right: they work for clients that were checked. A call
 * inside a session brings its `right` from the table of session calls.
 */
export function mayCall(
  identity: CertificateIdentity,
  method: string,
  right = rightOf(method),
): boolean {
  if (right === null) return false;
  if (identity.kind === 'node' || right === 'peer') return true;
  return right !== 'node' && right.every((role) => identity.roles.has(role));
}

/** The roles that a client needs for a call; empty when no role allows it. */
export function rolesFor(method: string, right = rightOf(method)): readonly Role[] {
  return typeof right === 'string' ? [] : (right ?? []);
}

export function isForNodes(method: string): boolean {
  return rightOf(method) === 'node';
}

/** Calls that change the cluster itself belong in the audit log. */
export function isAdministrative(method: string, right = rightOf(method)): boolean {
  return rolesFor(method, right).includes('admin');
}

function rightOf(method: string): Right | null {
  return methodRights.get(method) ?? null;
}
