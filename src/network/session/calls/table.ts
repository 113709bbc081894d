/**
 * Every call of a session, one row each: its number, the roles that a client needs for it, the
 * codecs of its arguments and of its answer, and its traits. `Caller.call` makes a call from its
 * row, and `handlersOf` answers it.
 *
 * Released rows never change. A new call takes a free number and `since` of a new `featureLevel`.
 */
import type { LeaseAnswer, LeaseRequest, LeaseStatus } from '../../../protocols/leases/index.js';
import {
  type PartsWanted,
  type TransactionPart,
  votingAnswer,
  votingMessage,
} from '../../../protocols/transaction/index.js';
import { assert, harmless } from '../../../runtime/base/index.js';
import {
  allOf,
  bytes,
  type Codec,
  flag,
  json,
  lastBytes,
  listOf,
  orNull,
  text,
  varint,
  varintOrNull,
} from '../../../runtime/codec/index.js';
import type { ThemisEvent } from '../../../runtime/events/index.js';
import type { Measurements } from '../../../runtime/slo/index.js';
import type { RepairJob } from '../../../storage/blob/index.js';
import type {
  ArchiveProgress,
  ComparisonRequest,
  ErasureAnswer,
  FragmentSpace,
  NodeReport,
  ReadPoint,
  RepairStepReport,
  ShardComparison,
  ValueStat,
} from '../../../store/contract/index.js';
import {
  type AnswerCodec,
  type ArgumentCodecs,
  answerOf,
  type Caller,
  done,
  type Handlers,
  jsonAnswer,
  orDone,
  rawAnswer,
  type SentArguments,
  servedCalls,
  type TableCall,
  type TableHandlers,
} from '../../frames/index.js';
import type { Right } from '../../security/index.js';
import * as c from './codecs.js';
import * as t from './commit-codecs.js';
import * as j from './join-codecs.js';
import { attemptValues, trackedRead, trackRequest, valueReads } from './tracked-read-codecs.js';

export interface MethodTraits {
  /** Null: nodes refuse the call; only the process that has a store open answers it. */
  readonly right: Right | null;
  /**
   * The call writes to the shard that is its first argument, or to a list of shards. Only nodes may
   * write to the metadata shard.
   */
  readonly changes: 'shard' | 'shards' | null;
  /** No node relays the call. */
  readonly isDirect: boolean;
  /** The queue of its shard in NodeLoad. Calls that continue or end some work have none. */
  readonly load: 'read' | 'write' | null;
}

export type SessionMethod = TableCall<ArgumentCodecs, unknown> & MethodTraits;
type ChosenTraits = Partial<Pick<SessionMethod, keyof typeof defaults>>;

const defaults = {
  isWrite: false,
  makesRoom: false,
  usesPin: false,
  since: 0,
  changes: null,
  isDirect: false,
  load: null,
} as const;

function row<const Takes extends ArgumentCodecs, Read, Written>(
  number: number,
  right: Right | null,
  takes: Takes,
  gives: AnswerCodec<Read, Written>,
  traits?: ChosenTraits,
): TableCall<Takes, Read, Written> & MethodTraits {
  return { number, right, takes, gives, ...defaults, ...traits };
}

/** A hot call. Both ends write and read its bytes themselves, without an array of arguments. */
function byHand(number: number, right: Right | null, traits: ChosenTraits) {
  const method: Omit<SessionMethod, 'takes' | 'gives'> = row(number, right, [], done, traits);
  return method;
}

const read: Right = ['read'];
const write: Right = ['write'];
const both: Right = ['read', 'write'];
const owner = null;

/** 0 where the other end is a whole store. */
const shard = varint;
/** The caller's number for a cursor, stream, transaction or other resource at the other end. */
const resource = varint;
const attempt = varint;
const version = varint;
const numbers = allOf(varint);
const { keys, keysOnly, lastView, point, range } = c;

const aNumber = answerOf(varint);
const aNumberOrNull = answerOf(varintOrNull);
const flags = answerOf(allOf(flag));
const parts = jsonAnswer<readonly TransactionPart[]>();
const bytesOrNone = orDone(undefined, rawAnswer);

const changes = { changes: 'shard' } as const;
const writes = { changes: 'shard', isWrite: true } as const;
const commits = { changes: 'shards', isWrite: true } as const;
const isWrite = { isWrite: true } as const;
const since1 = { since: 1 } as const;
const usesPin = { usesPin: true } as const;
const pinSince1 = { ...usesPin, ...since1 };
const atPoint = (index: number): ChosenTraits => ({
  usesPin: (asked) => (asked[index] as ReadPoint).kind === 'held',
});
const changesSince1 = { ...changes, ...since1 };
const commitsSince2 = { ...commits, since: 2 };
const readsSince1 = { ...since1, load: 'read' } as const;

export const methods = {
  // Reads of a shard or of a whole store.
  /** | shard | point | key |, answered by the value or `done`. */
  get: byHand(1, read, { load: 'read' }),
  getMany: row(2, read, [shard, point, c.keyViews, keysOnly], c.values, atPoint(1)),
  stat: row(3, read, [shard, lastView], orDone(undefined, jsonAnswer<ValueStat>())),
  /** The flag marks the hold of a backup; nodes ignore it. */
  hold: row(4, read, [shard, resource, c.trailingFlag], aNumber),
  /** The last argument is the `wallMs` of a held point. */
  openCursor: row(5, read, [shard, resource, point, range, c.trailing(varint)], done, atPoint(2)),
  /** A count, and a key to seek first. */
  nextEntries: row(20, read, [resource, varint, c.trailing(bytes)], c.cursorPage, usesPin),
  /** Passes over at least so many entries, and counts them. Fewer mean the end of the cursor. */
  skipEntries: row(27, read, [resource, varint], aNumber, { ...usesPin, since: 5 }),
  close: row(21, 'peer', [resource], done, { ...usesPin, makesRoom: true }),
  /** A compaction also needs the role `write`. */
  space: row(10, read, [shard, c.spaceRequest, bytes, bytes], c.spaceAnswer),

  // Watches. In a whole store, the range selects the shard.
  version: row(6, read, [shard, range], aNumber),
  changes: row(7, read, [shard, range, c.feedPosition], c.changes),
  areGone: row(8, read, [shard, range, keys], flags),
  /** Answers after the next commit; feature level 0 has it in place of `nextChanges`. */
  follow: row(9, read, [shard, resource, version, range], done),
  nextChanges: row(140, read, [shard, range, resource, c.spanEdit], c.followedChanges, since1),
  wakeChanges: row(141, read, [resource], done, { ...since1, makesRoom: true }),
  history: row(142, read, [shard, version, range], c.changes, since1),
  origin: row(143, read, [shard], aNumberOrNull, since1),

  // Transactions whose attempts run at the other end: see served-transaction.ts.
  transaction: row(11, both, [shard, resource, t.budget, t.protocol], done, changes),
  readInTransaction: row(22, both, [resource, attempt, keys, keysOnly], attemptValues),
  versionInTransaction: row(23, both, [resource, attempt, lastBytes], aNumber),
  cursorInTransaction: row(24, both, [resource, attempt, resource, range], done),
  /** Null aborts. The answer says whether another attempt runs. */
  endAttempt: row(25, both, [resource, attempt, orNull(c.operations)], c.yesOrNo, {
    isWrite: ([, , operations]) => Array.isArray(operations) && operations.length > 0,
  }),
  /** Commits like `endAttempt`. The answer is the version, or null if another attempt runs. */
  endAttemptForVersion: row(162, owner, [resource, attempt, c.operations], aNumberOrNull, {
    ...isWrite,
    since: 2,
  }),

  // Leases. Every request is safe to repeat.
  lease: row(170, both, [shard, json<LeaseRequest>()], jsonAnswer<LeaseAnswer>(), since1),
  leaseStatus: row(171, read, [shard, json<string>()], jsonAnswer<LeaseStatus | null>(), since1),

  // Values in chunks.
  nextChunk: row(47, read, [resource], bytesOrNone),
  /** An empty chunk ends the value. */
  addChunk: row(49, write, [resource, lastView], done),

  // Whole stores.
  /** | key as a blob | value | */
  put: byHand(40, owner, isWrite),
  delete: row(41, owner, [lastView], done, isWrite),
  write: row(42, owner, [c.operations], done, isWrite),
  clear: row(43, owner, [c.countLimit, point, range], done, isWrite),
  has: row(44, owner, [point, lastView], c.yesOrNo),
  /** Answers null if memory cannot. */
  join: row(53, owner, [j.joinQuery], j.joinedEntries, { since: 5 }),
  openValue: row(45, owner, [resource, point, c.byteRange, lastBytes], done),
  openBlob: row(46, owner, [resource, lastView], done),
  writeValue: row(48, owner, [resource, c.expiry, lastBytes], done, isWrite),
  /** `writeValue` with the owner of a restore before the key. */
  restoreValue: row(150, owner, [resource, c.expiry, text, lastBytes], done, {
    ...isWrite,
    ...since1,
  }),
  repair: row(50, owner, [resource, c.repairRequest], jsonAnswer<RepairJob>()),
  nextProgress: row(51, owner, [resource], orDone(null, jsonAnswer<RepairJob>())),
  /** See store-questions.ts. */
  ask: row(52, owner, [json<{ name: string; argument: unknown }>()], jsonAnswer<unknown>()),

  // Writes to a shard: see ShardService.
  attachSession: row(30, write, [shard, varintOrNull], answerOf(c.sessionPosition), changes),
  /** | shard | client | sequence | after | operations | */
  writeInSession: byHand(31, write, { ...writes, load: 'write' }),
  writeValuesInSession: row(
    60,
    write,
    [shard, varint, varint, varint, c.operationsWithManifests],
    done,
    writes,
  ),
  mark: row(32, write, [shard], aNumber, changes),
  clearUpTo: row(33, write, [shard, version, c.rangeOrKeys], aNumber, writes),

  // Reads over several shards at one point in time.
  confirm: row(36, read, [shard], aNumber),
  /** The longest pause in milliseconds, which feature level 0 neither sends nor reads. */
  pause: row(12, read, [shard, resource, c.trailing(varint)], answerOf(c.pausedAt)),
  resume: row(26, read, [resource], done),
  openRange: row(131, read, [shard, resource, c.rangeRequest], c.rangeAnswer, readsSince1),
  promised: row(132, read, [shard], answerOf(c.replicaPromise), since1),
  /** Both calls above for all shards of a node. The load limit of the first shard admits it. */
  openRanges: row(133, read, [shard, resource, c.rangesRequest], c.rangesAnswer, {
    since: 2,
    load: 'read',
  }),
  /** The first entries of `openRanges` with their records. It leaves no cursor. */
  joinRanges: row(136, read, [shard, j.joinRequest], j.joinedRanges, { since: 5, load: 'read' }),
  openCut: row(126, read, [resource, orNull(range)], done, since1),
  readCut: row(127, read, [resource, keys, keysOnly], c.values, pinSince1),
  cursorInCut: row(128, read, [resource, resource, range], done, pinSince1),
  cutPlaces: row(129, read, [resource], answerOf(c.shardCuts), pinSince1),
  /** See Cut. The resource is a cut or a cursor. */
  mustMove: row(135, read, [resource], c.yesOrNo, { ...usesPin, since: 2 }),

  // Commits: see NodeCoordinator and ShardCommits.
  commit: row(125, both, [t.transactionCommit], t.commitFailure, { ...commits, ...since1 }),
  commitUnderBallot: row(139, both, [t.commitUnderBallot], t.commitFailure, commitsSince2),
  commitForVersion: row(161, both, [t.commitForVersion], t.commitVersion, commitsSince2),
  commitOutcome: row(130, both, [t.transactionName], t.commitOutcome, since1),
  trackReads: row(120, read, [shard, trackRequest], trackedRead, readsSince1),
  checkTracked: row(121, read, [shard, t.reads], done, since1),
  prepareTracked: row(122, both, [shard, t.transactionName, t.commitRequest], done, changesSince1),
  takeTurn: row(123, both, [shard, t.turnKeys], aNumberOrNull, changesSince1),
  leaveTurn: row(124, both, [shard, varint], done, changesSince1),
  outlastExpiries: row(134, both, [shard, t.heldExpiries], done, { ...changes, since: 2 }),
  decideCommit: row(74, both, [shard, text, t.shardList], done, writes),
  stageCommit: row(78, both, [shard, text, shard, t.shardList], done, writes),
  forgetCommit: row(75, both, [shard, text], done, changes),
  areCommitted: row(82, both, [shard, listOf(text)], flags, changes),
  areStaged: row(83, both, [shard, listOf(text)], flags, changes),
  finishCommits: row(84, both, [shard, listOf(t.partEnd)], done, changes),
  askVoter: row(80, both, [shard, text, votingMessage], answerOf(votingAnswer), changes),
  unfinishedCommits: row(76, read, [shard, json<PartsWanted>()], parts),
  resolveCommit: row(77, both, [shard, text], jsonAnswer<boolean | null>(), changes),

  // Earlier forms of the calls above: see legacy/commits.ts.
  readForCommit: row(81, read, [shard, keys], valueReads),
  checkReads: row(72, read, [shard, t.untrackedReads], done),
  prepareCommit: row(73, both, [shard, t.transactionName, t.untrackedRequest], done, changes),
  isCommitted: row(70, both, [shard, allOf(text)], flags, changes),
  isStaged: row(79, both, [shard, allOf(text)], flags, changes),
  finishCommit: row(71, both, [shard, allOf(t.partEnd)], done, changes),

  // Large values of a cluster: see ValueService.
  stageValue: row(37, write, [resource], rawAnswer),
  /** `stageValue` after the parts that this manifest lists. */
  continueValue: row(91, write, [resource, lastBytes], rawAnswer),
  /** Ends the chunks in place of an empty one, if `continueValue` will bring more. */
  cutValue: row(92, write, [resource], done),
  /** Feature level 0 ignores the flag `areMoved`, and refuses unreadable values. */
  keepValues: row(38, write, [keys, c.trailingFlag], flags),
  abandonValue: row(39, write, [lastView], done),
  readValue: row(61, read, [resource, c.byteRange, lastBytes], done),
  unnamedValues: row(67, 'node', [shard, numbers], answerOf(numbers)),
  namedValues: row(241, 'node', [shard, numbers], answerOf(numbers), { since: 6 }),
  repairValues: row(
    69,
    write,
    [shard, c.repairStep, c.repairPosition],
    jsonAnswer<RepairStepReport>(),
  ),

  // Their fragments: see FragmentNode.
  appendFragment: row(62, 'node', [c.fragmentName, lastView], done),
  readFragment: row(63, 'node', [c.expectedFragment, varint], bytesOrNone),
  findFragments: row(64, 'node', [keys, c.trailing(c.repairFence)], answerOf(keys)),
  verifyFragments: row(90, 'node', [varint, varint, lastBytes], aNumber),
  removeFragments: row(65, 'node', [c.removedBlobs], done),
  dropFragment: row(66, 'node', [c.fragmentName, c.repairFence], done),
  fragmentSpace: row(85, 'node', [], jsonAnswer<FragmentSpace | null>(), { since: 6 }),
  hasSnapshot: row(68, 'node', [shard], answerOf(flag)),

  // Moves of slots: see SlotMoves.
  endGeneration: row(96, 'node', [shard, varint, numbers], aNumber, changes),
  slotEntries: row(97, 'node', [shard, orNull(bytes), numbers], answerOf(c.slotPage)),
  slotChanges: row(98, 'node', [shard, varintOrNull], c.changes),
  clearSlots: row(99, 'node', [shard, orNull(bytes)], answerOf(orNull(bytes)), changes),

  // Frames for another node: see served-relay.ts.
  openRelay: row(93, 'peer', [resource, varint], done, { isDirect: true }),
  sendRelayed: row(94, 'peer', [resource, lastView], done),
  nextRelayed: row(95, 'peer', [resource], rawAnswer),

  // The node itself.
  report: row(34, 'peer', [], jsonAnswer<NodeReport>()),
  /** Direct, because the node's audit log must name the client. */
  takeSnapshot: row(35, ['admin'], [], done, { isDirect: true }),
  /** Needs the role `read`, because the events of clears show keys. */
  events: row(190, read, [json<object>()], jsonAnswer<ThemisEvent[]>(), since1),
  wallClock: row(172, 'peer', [], jsonAnswer<number>(), since1),
  observe: row(200, 'peer', [json<unknown>()], jsonAnswer<Measurements>(), since1),
  countSagas: row(201, write, [json<unknown>()], done, since1),
  countGivenUp: row(202, read, [json<unknown>()], done, since1),
  /** `observe` with the sampled calls, which show keys. */
  observeCalls: row(203, read, [json<unknown>()], jsonAnswer<Measurements>(), { since: 2 }),
  /** Of one shard, or of all. Direct, like `takeSnapshot`. */
  compareReplicas: row(210, ['admin'], [varintOrNull], jsonAnswer<ShardComparison[]>(), {
    since: 3,
    isDirect: true,
  }),
  comparisonRequest: row(211, 'node', [json<ComparisonRequest>()], jsonAnswer<unknown>(), {
    since: 3,
  }),
  /** One step of an erasure. Direct, like `takeSnapshot`. */
  erase: row(240, ['admin'], [json<unknown>()], jsonAnswer<ErasureAnswer>(), {
    since: 6,
    isDirect: true,
  }),
  /** Null unless the node writes the archive, and makes progress. */
  archiveProgress: row(220, 'node', [], jsonAnswer<ArchiveProgress | null>(), { since: 5 }),
};

export type NamedMethod = SessionMethod & { readonly name: string };

const byNumber: NamedMethod[] = [];
for (const [name, method] of Object.entries(methods)) {
  assert(byNumber[method.number] === undefined, 'no two calls have one number');
  byNumber[method.number] = { name, ...(method as SessionMethod) };
}

/** Undefined for a call that this release does not have. */
export function methodOf(number: number): NamedMethod | undefined {
  return byNumber[number];
}

export function handlersOf(handlers: TableHandlers<typeof methods>): Handlers {
  return servedCalls(methods, handlers);
}

/** Runs work on the current connection, and translates the error when that is lost. */
export type Answered = <T>(work: (caller: Caller) => Promise<T>) => Promise<T>;

/** Turns a row into a function of its arguments. */
export function callOf<Takes extends ArgumentCodecs, Read>(
  answered: Answered,
  method: TableCall<Takes, Read>,
): (...asked: SentArguments<Takes>) => Promise<Read> {
  return (...asked) => answered((caller) => caller.call(method, ...asked));
}

/** Turns a row whose first argument is a shard or a resource into a function of its other arguments. */
export type AtShard = <Takes extends ArgumentCodecs, Read>(
  method: TableCall<readonly [Codec<number>, ...Takes], Read>,
) => (...asked: SentArguments<Takes>) => Promise<Read>;

export function atShard(answered: Answered, group: number): AtShard {
  return <Read>(method: TableCall<ArgumentCodecs, Read>) =>
    (...asked: readonly unknown[]) =>
      answered((caller) => caller.call(method, ...([group, ...asked] as never[])));
}

/** Closes the resource with this number, without waiting for the answer. */
export function closeResource(caller: Caller, number: number): void {
  if (!caller.servesPins) return;
  caller.call(methods.close, number).catch(harmless('the end of the connection closes it'));
}

/** Pins the connection for a resource; the returned function closes the resource. */
export function keepResource(caller: Caller, number: number): () => void {
  const unpin = caller.pin();
  return () => {
    unpin();
    closeResource(caller, number);
  };
}
