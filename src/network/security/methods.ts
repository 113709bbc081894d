/**
 * Access rights by method. A method that is not in the table is refused, so a new one needs a line
 * here.
 *
 * Names are those of gRPC, `/package.Service/Method`. Roles do not include each other.
 */
import type { CertificateIdentity, Role } from './identity.js';

/** `peer`: every node and client of the cluster. `node`: nodes alone. Or all of these roles. */
type Right = 'peer' | 'node' | readonly Role[];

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
  ['/themis.v1.MetadataService/SplitShard', ['admin']],
  ['/themis.v1.MetadataService/RemoveNode', ['admin']],
  ['/themis.v1.MetadataService/WatchCluster', 'peer'],
  ['/themis.v1.ShardingService/Batch', ['write']],
  ['/themis.v1.ShardingService/Delete', ['write']],
  ['/themis.v1.ShardingService/Get', ['read']],
  ['/themis.v1.ShardingService/Put', ['write']],
  ['/themis.v1.ShardingService/Scan', ['read']],
  // Calls inside it are checked one by one: they are in the next table.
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

/** Calls inside a session, `/themis.v1.ShardingService/Session/<name>`. */
const sessionRights: Readonly<Record<string, Right>> = {
  get: ['read'],
  getMany: ['read'],
  stat: ['read'],
  hold: ['read'],
  pause: ['read'],
  resume: ['read'],
  openCursor: ['read'],
  nextEntries: ['read'],
  version: ['read'],
  changes: ['read'],
  areGone: ['read'],
  follow: ['read'],
  nextChanges: ['read'],
  wakeChanges: ['read'],
  history: ['read'],
  origin: ['read'],
  space: ['read'],
  confirm: ['read'],
  close: 'peer',
  report: 'peer',
  observe: 'peer',
  countSagas: ['write'],
  countGivenUp: ['read'],
  // Those of clears show keys.
  events: ['read'],
  openRelay: 'peer',
  sendRelayed: 'peer',
  nextRelayed: 'peer',
  attachSession: ['write'],
  writeInSession: ['write'],
  mark: ['write'],
  clearUpTo: ['write'],
  stageValue: ['write'],
  addChunk: ['write'],
  continueValue: ['write'],
  cutValue: ['write'],
  keepValues: ['write'],
  abandonValue: ['write'],
  writeValuesInSession: ['write'],
  readValue: ['read'],
  nextChunk: ['read'],
  appendFragment: 'node',
  readFragment: 'node',
  findFragments: 'node',
  removeFragments: 'node',
  dropFragment: 'node',
  hasSnapshot: 'node',
  unnamedValues: 'node',
  endGeneration: 'node',
  slotEntries: 'node',
  slotChanges: 'node',
  clearSlots: 'node',
  verifyFragments: 'node',
  repairValues: ['write'],
  compact: ['write'],
  checkReads: ['read'],
  readForCommit: ['read'],
  trackReads: ['read'],
  checkTracked: ['read'],
  prepareTracked: ['read', 'write'],
  takeTurn: ['read', 'write'],
  leaveTurn: ['read', 'write'],
  commit: ['read', 'write'],
  commitOutcome: ['read', 'write'],
  lease: ['read', 'write'],
  leaseStatus: ['read'],
  wallClock: 'peer',
  openRange: ['read'],
  promised: ['read'],
  openCut: ['read'],
  readCut: ['read'],
  cursorInCut: ['read'],
  cutPlaces: ['read'],
  prepareCommit: ['read', 'write'],
  decideCommit: ['read', 'write'],
  isCommitted: ['read', 'write'],
  finishCommit: ['read', 'write'],
  forgetCommit: ['read', 'write'],
  unfinishedCommits: ['read'],
  resolveCommit: ['read', 'write'],
  stageCommit: ['read', 'write'],
  isStaged: ['read', 'write'],
  areCommitted: ['read', 'write'],
  areStaged: ['read', 'write'],
  finishCommits: ['read', 'write'],
  askVoter: ['read', 'write'],
  transaction: ['read', 'write'],
  readInTransaction: ['read', 'write'],
  versionInTransaction: ['read', 'write'],
  cursorInTransaction: ['read', 'write'],
  endAttempt: ['read', 'write'],
  takeSnapshot: ['admin'],
  changeMetadata: 'node',
};

const rights: ReadonlyMap<string, Right> = new Map([
  ...methodRights,
  ...Object.entries(sessionRights).map(([name, right]): [string, Right] => {
    return [`/themis.v1.ShardingService/Session/${name}`, right];
  }),
]);

/** Nodes may call everything that the table names: they work for clients that were checked. */
export function mayCall(identity: CertificateIdentity, method: string): boolean {
  const right = rights.get(method);
  if (right === undefined) return false;
  if (identity.kind === 'node' || right === 'peer') return true;
  return right !== 'node' && right.every((role) => identity.roles.has(role));
}

/** The roles that a client needs for a call; empty when no role allows it. */
export function rolesFor(method: string): readonly Role[] {
  const right = rights.get(method);
  return typeof right === 'object' ? right : [];
}

export function isForNodes(method: string): boolean {
  return rights.get(method) === 'node';
}

/** Calls that change the cluster itself belong in the audit log. */
export function isAdministrative(method: string): boolean {
  return rights.get(method)?.includes('admin') ?? false;
}
