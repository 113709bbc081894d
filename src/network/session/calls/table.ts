/**
 * Every call of a session, one row each: its number, the roles that a client needs for it with the
 * rule for confined clients, its arguments (arguments.ts), the codec of its answer, and its traits.
 * binding.ts makes both ends of a call from its row, and gRPC takes its rights from rows, too.
 *
 * Released rows never change. A new call takes a free number and a new `featureLevel`, and is
 * sent only once the cluster has that level: see feature-level.ts.
 */
import type { LeaseAnswer, LeaseStatus } from '../../../protocols/leases/index.ts';
import {
  type TransactionPart,
  votingAnswer,
  votingMessage,
} from '../../../protocols/transaction/index.ts';
import { assert, type ThemisEvent } from '../../../runtime/base/index.ts';
import {
  allOf,
  type BodyReader,
  bytes,
  flag,
  json,
  orNull,
  text,
  varint,
  varintOrNull,
} from '../../../runtime/codec/index.ts';
import type { Measurements } from '../../../runtime/slo/index.ts';
import type { RepairJob } from '../../../storage/blob/index.ts';
import type {
  ArchiveProgress,
  ErasureAnswer,
  FragmentSpace,
  NodeReport,
  ReadPoint,
  RepairStepReport,
  ShardComparison,
  ValueLayout,
} from '../../../store/contract/index.ts';
import type { StreamTerms } from '../../../store/writes/index.ts';
import {
  type AnswerCodec,
  answerOf,
  done,
  jsonAnswer,
  orDone,
  rawAnswer,
  type TableCall,
} from '../../frames/index.ts';
import type { Right } from '../../security/index.ts';
import type { Argument, CallTarget } from './arguments.ts';
import * as a from './arguments.ts';
import * as c from './codecs.ts';
import { commandAnswer, commandOutcome, commandSession } from './command-codecs.ts';
import * as t from './commit-codecs.ts';
import * as j from './join-codecs.ts';
import { comparisonRequest } from './json-codecs.ts';
import { trackedPage, trackedRead } from './tracked-read-codecs.ts';

/** The interfaces of a shard that rows bind to: ShardService, its ShardCommits and its SlotMoves. */
export type ServiceName = 'shard' | 'commits' | 'moves';
type ServiceMethod = `${ServiceName}.${string}`;

/**
 * How a call is served to a client that is confined to sublevels: see confined-calls.ts.
 *
 *   refused   never
 *   open      as it is: it shows no data, and touches only the resources of its connection
 *   inside    if all its targets are inside; its answer must show nothing but those targets
 *   lookup    like `inside`; at the metadata shard, only the slot map is read
 *   scan      like `inside`; its answers drop all other keys, so it may also list leases
 *   custom    by a handler of its own, which checks its arguments and filters its answer
 */
export const confinementRules = ['refused', 'open', 'inside', 'lookup', 'scan', 'custom'] as const;
export type ConfinementRule = (typeof confinementRules)[number];

interface CallAccess<Rule = ConfinementRule> {
  /** Null: nodes refuse the call; only the process that has a store open answers it. */
  readonly right: Right | null;
  readonly confined: Rule;
}

export interface MethodTraits<Binds = ServiceMethod | null, Rule = ConfinementRule>
  extends CallAccess<Rule> {
  /**
   * The call writes to the shard that is its first argument, or to a list of shards. Only nodes may
   * write to the metadata shard.
   */
  readonly changes: 'shard' | 'shards' | null;
  /** No node relays the call. */
  readonly isDirect: boolean;
  /** The queue of its shard in NodeLoad. Calls that continue or end some work have none. */
  readonly load: 'read' | 'write' | null;
  /** Its answer has values, and it is safe to run twice: see session-answers.ts. */
  readonly readsValues: boolean;
  /** For such a call with a list of keys: the arguments before that list. See read-window.ts. */
  readonly beforeKeys: readonly Pick<Argument<unknown, never>, 'read'>[] | null;
  /** The call is this method at the shard that is its first argument, and needs no handler. */
  readonly binds: Binds;
}

type Arguments = readonly Argument<unknown, never>[];
export type SessionMethod = TableCall<Arguments, unknown> & MethodTraits;
type ChosenTraits = Partial<Pick<SessionMethod, keyof typeof defaults>>;

const defaults = {
  isWrite: false,
  makesRoom: false,
  usesPin: false,
  isBulk: false,
  changes: null,
  isDirect: false,
  load: null,
  readsValues: false,
  beforeKeys: null,
} as const;

function row<
  const Takes extends Arguments,
  Read,
  Written,
  Rule extends ConfinementRule,
  const Binds extends ServiceMethod | null = null,
>(
  number: number,
  access: CallAccess<Rule>,
  takes: Takes,
  gives: AnswerCodec<Read, Written>,
  traits?: ChosenTraits & { readonly binds?: Binds },
): TableCall<Takes, Read, Written> & MethodTraits<Binds, Rule> {
  return { number, ...access, takes, gives, binds: null as Binds, ...defaults, ...traits };
}

/** A right with each rule, so that a row must choose: `read.inside`. */
function withRules(right: Right | null) {
  const entries = confinementRules.map((confined) => [confined, { right, confined }]);
  return Object.fromEntries(entries) as { readonly [Rule in ConfinementRule]: CallAccess<Rule> };
}

const read = withRules(['read']);
const write = withRules(['write']);
const both = withRules(['read', 'write']);
const peer = withRules('peer');
// A confined client has none of these rights.
const admin = withRules(['admin']).refused;
const node = withRules('node').refused;
const owner = withRules(null).refused;

const { plain, keys, range } = a;
/** 0 where the other end is a whole store. */
const shard = a.number;
const shards = plain(t.shardList);
/** The caller's number for a cursor, stream, transaction or other resource at the other end. */
const resource = a.number;
const version = a.number;
const point = plain(c.point);
const keysOnly = plain(c.keysOnly);
const aFlag = plain(flag);
const lastFlag = plain(c.trailingFlag);
/** A value, a chunk or a frame. */
const payload = plain(c.lastView);
const expiry = plain(c.expiry);
const byteRange = plain(c.byteRange);
const fragment = plain(c.fragmentName);
const anyJson = plain(json<unknown>());
/** The session, the sequence of the write, and that of the write before it. */
const inSession = [a.writeSession, a.number, a.number] as const;

const numbers = answerOf(allOf(varint));
const aNumber = answerOf(varint);
const aNumberOrNull = answerOf(varintOrNull);
const flags = answerOf(allOf(flag));
const parts = jsonAnswer<readonly TransactionPart[]>();
const bytesOrNone = orDone(undefined, rawAnswer);

const changes = { changes: 'shard' } as const;
const writes = { changes: 'shard', isWrite: true } as const;
const commits = { changes: 'shards', isWrite: true } as const;
const isBulk = { isBulk: true } as const;
const isWrite = { isWrite: true } as const;
const readsValues = { readsValues: true } as const;
const reads = { ...readsValues, load: 'read' } as const;
const usesPin = { usesPin: true } as const;
const atPoint = (index: number): ChosenTraits => ({
  usesPin: (asked) => (asked[index] as ReadPoint).kind === 'held',
});

export const methods = {
  // Reads of a shard or of a whole store.
  get: row(1, read.lookup, [shard, point, a.lastKeyView], c.valueOrNone, reads),
  getMany: row(2, read.lookup, [shard, point, a.keyViews, keysOnly], c.values, {
    ...atPoint(1),
    ...readsValues,
    beforeKeys: [shard, point],
  }),
  stat: row(3, read.inside, [shard, a.lastKeyView], orDone(undefined, jsonAnswer<ValueLayout>())),
  /** The flag marks the hold of a backup; nodes ignore it. */
  hold: row(4, read.open, [shard, resource, lastFlag], aNumber),
  /** The last argument is the `wallMs` of a held point. Only 0.6.0 sends it. */
  openCursor: row(5, read.scan, [shard, resource, point, range, a.lastNumber], done, atPoint(2)),
  /** A count, and a key to seek first. */
  nextEntries: row(20, read.open, [resource, a.number, a.seekKey], c.cursorPage, usesPin),
  /** Passes over at least so many entries, and counts them. Fewer mean the end of the cursor. */
  skipEntries: row(27, read.open, [resource, a.number], aNumber, usesPin),
  close: row(21, peer.open, [resource], done, { ...usesPin, makesRoom: true }),
  /** A compaction also needs the role `write`. */
  space: row(10, read.custom, [shard, a.spaceRequest], c.spaceAnswer),

  // Watches. In a whole store, the range selects the shard.
  version: row(6, read.open, [shard, range], aNumber),
  changes: row(7, read.custom, [shard, range, plain(c.feedPosition)], c.changes, readsValues),
  areGone: row(8, read.custom, [shard, range, keys], flags),
  nextChanges: row(140, read.custom, [shard, range, resource, a.spanEdit], c.followedChanges),
  wakeChanges: row(141, read.open, [resource], done, { makesRoom: true }),
  history: row(142, read.custom, [shard, version, range], c.changes, {
    ...readsValues,
    binds: 'shard.history',
  }),
  origin: row(143, read.open, [shard], aNumberOrNull, { binds: 'shard.origin' }),

  // Transactions of a whole store, beside `trackReads` and `checkTracked`: see ShardLeaders.
  confirmTracked: row(110, owner, [shard, a.reads], done),
  /** `takeTurn` for as long as the resource is open. */
  holdTurn: row(112, owner, [shard, resource, a.turnKeys], aNumberOrNull),
  /** A local turn on the keys, for as long as the resource is open. */
  holdLocalTurn: row(114, owner, [resource, a.turnKeys], done),
  /** After `hasTurn`, whether to answer the version of the commit instead of 0. */
  commitAtOwner: row(113, owner, [aFlag, aFlag, a.transactionCommit], aNumber, isWrite),

  // Leases. Every request is safe to repeat.
  lease: row(170, both.inside, [shard, a.leaseRequest], jsonAnswer<LeaseAnswer>()),
  leaseStatus: row(171, read.inside, [shard, a.leaseName], jsonAnswer<LeaseStatus | null>()),

  // Values in chunks.
  nextChunk: row(47, read.open, [resource], bytesOrNone),
  /** An empty chunk ends the value. */
  addChunk: row(49, write.open, [resource, payload], done, isBulk),

  // Whole stores.
  put: row(40, owner, [a.keyView, payload], done, isWrite),
  delete: row(41, owner, [a.lastKeyView], done, isWrite),
  write: row(42, owner, [a.operations], done, isWrite),
  commandAtOwner: row(57, owner, [a.command], answerOf(commandOutcome), isWrite),
  clear: row(43, owner, [plain(c.countLimit), point, range], done, isWrite),
  has: row(44, owner, [point, a.lastKeyView], c.yesOrNo),
  /** Answers null if memory cannot. */
  join: row(53, owner, [a.joinQuery], j.joinedEntries),
  openValue: row(45, owner, [resource, point, byteRange, a.lastKey], done),
  openBlob: row(46, owner, [resource, a.manifestView], done),
  writeStream: row(149, owner, [resource, a.keyView, plain(json<StreamTerms>())], done, isWrite),
  /** `writeStream` of a process of 0.6.0. */
  writeValue: row(48, owner, [resource, expiry, a.lastKey], done, isWrite),
  /** `writeValue` with the owner of a restore before the key. */
  restoreValue: row(150, owner, [resource, expiry, plain(text), a.lastKey], done, isWrite),
  repair: row(50, owner, [resource, a.repairRequest], jsonAnswer<RepairJob>()),
  nextProgress: row(51, owner, [resource], orDone(null, jsonAnswer<RepairJob>())),
  /** See store-questions.ts. */
  ask: row(52, owner, [plain(json<{ name: string; argument: unknown }>())], jsonAnswer<unknown>()),

  // Writes to a shard: see ShardService.
  attachSession: row(30, write.custom, [shard, a.writeSessionOrNew], answerOf(c.sessionPosition), {
    ...changes,
    binds: 'shard.attachSession',
  }),
  writeInSession: row(31, write.inside, [shard, ...inSession, a.operations], done, {
    ...writes,
    load: 'write',
  }),
  writeValuesInSession: row(
    60,
    write.inside,
    [shard, ...inSession, a.operationsWithManifests],
    done,
    writes,
  ),
  mark: row(32, write.open, [shard], aNumber, { ...changes, binds: 'shard.mark' }),
  clearUpTo: row(33, write.custom, [shard, version, a.rangeOrKeys], aNumber, writes),
  recordClear: row(233, write.custom, [plain(t.shardMarks), range], done, commits),

  // Writes that the leader checks: see router/routes/command-sender.ts.
  openCommands: row(164, both.custom, [shard], answerOf(commandSession), {
    ...changes,
    binds: 'shard.openCommands',
  }),
  command: row(166, both.inside, [shard, a.commandNumber, a.command], answerOf(commandAnswer), {
    ...writes,
    load: 'write',
    binds: 'shard.command',
  }),

  // Reads that followers witness: see router/reads/witnessed-reads.ts.
  readKey: row(137, read.lookup, [shard, plain(c.keyRequest), a.lastKeyView], answerOf(c.keyRead), {
    ...reads,
    binds: 'shard.readKey',
  }),
  readKeys: row(180, read.lookup, [shard, plain(c.valuesRequest), a.keyViews], c.valuesRead, {
    ...reads,
    beforeKeys: [shard, c.valuesRequest],
    binds: 'shard.readKeys',
  }),
  /** Opens a range at all shards that a node leads. The load limit of the first one admits it. */
  scanShards: row(181, read.scan, [shard, resource, a.rangesRequest], c.rangesAnswer, {
    load: 'read',
  }),
  /** The first entries of `scanShards` with their records. It leaves no cursor. */
  joinShards: row(182, read.inside, [shard, a.joinRequest], j.joinedRanges, reads),
  /** The numbers are shards. */
  witness: row(138, read.open, [a.numbers], answerOf(c.witnessAnswers)),

  // Reads over several shards at one point in time.
  confirm: row(36, read.open, [shard], aNumber, { binds: 'shard.confirm' }),
  /** The longest pause in milliseconds. */
  pause: row(12, read.refused, [shard, resource, a.lastNumber], answerOf(c.pausedAt)),
  resume: row(26, read.refused, [resource], done),
  openCut: row(126, read.custom, [resource, a.rangeOrAll], done),
  readCut: row(127, read.inside, [resource, keys, keysOnly], c.values, {
    ...usesPin,
    ...readsValues,
    beforeKeys: [resource],
  }),
  cursorInCut: row(128, read.scan, [resource, resource, range], done, usesPin),
  cutPlaces: row(129, read.custom, [resource], answerOf(c.shardCuts), usesPin),
  /** See Cut. The resource is a cut or a cursor. */
  mustMove: row(135, read.open, [resource], c.yesOrNo, usesPin),

  // Commits: see NodeCoordinator and ShardCommits. Only nodes run their steps.
  commit: row(125, both.custom, [a.transactionCommit], t.commitFailure, commits),
  commitUnderBallot: row(139, both.custom, [a.commitUnderBallot], t.commitFailure, commits),
  commitForVersion: row(161, both.custom, [a.commitForVersion], t.commitVersion, commits),
  commitOutcome: row(130, both.custom, [a.newTransaction], t.commitOutcome),
  trackReads: row(120, read.inside, [shard, a.trackRequest], trackedRead, {
    ...reads,
    beforeKeys: [shard],
    binds: 'commits.track',
  }),
  /** `trackReads` with a scan, after its `keepMs` and `wallMs`. */
  trackScan: row(
    183,
    read.scan,
    [shard, resource, a.number, a.numberOrNull, a.trackedScan],
    trackedPage,
    {
      load: 'read',
    },
  ),
  checkTracked: row(121, read.inside, [shard, a.reads], done, {
    binds: 'commits.checkReads',
  }),
  prepareTracked: row(122, node, [shard, a.newTransaction, a.commitRequest], done, {
    ...changes,
    binds: 'commits.prepare',
  }),
  takeTurn: row(123, both.custom, [shard, a.turnKeys], aNumberOrNull, {
    ...changes,
    binds: 'commits.takeTurn',
  }),
  leaveTurn: row(124, both.custom, [shard, a.ticket], done, {
    ...changes,
    binds: 'commits.leaveTurn',
  }),
  outlastExpiries: row(134, node, [shard, a.heldExpiries], done, {
    ...changes,
    binds: 'commits.outlast',
  }),
  decideCommit: row(74, node, [shard, a.transaction, shards], done, {
    ...writes,
    binds: 'commits.decide',
  }),
  stageCommit: row(78, node, [shard, a.transaction, shard, shards], done, {
    ...writes,
    binds: 'commits.stage',
  }),
  forgetCommit: row(75, node, [shard, a.transaction], done, {
    ...changes,
    binds: 'commits.forget',
  }),
  areCommitted: row(82, both.refused, [shard, a.transactions], flags, {
    ...changes,
    binds: 'commits.areCommitted',
  }),
  areStaged: row(83, node, [shard, a.transactions], flags, {
    ...changes,
    binds: 'commits.areStaged',
  }),
  finishCommits: row(84, node, [shard, a.partEnds], done, {
    ...changes,
    binds: 'commits.finishAll',
  }),
  askVoter: row(80, node, [shard, a.transaction, plain(votingMessage)], answerOf(votingAnswer), {
    ...changes,
    binds: 'commits.ask',
  }),
  unfinishedCommits: row(76, read.custom, [shard, a.partsWanted], parts, {
    binds: 'commits.parts',
  }),
  resolveCommit: row(77, both.inside, [shard, a.transaction], jsonAnswer<boolean | null>(), {
    ...changes,
    binds: 'commits.resolve',
  }),

  // Large values of a cluster: see ValueService.
  stageValue: row(37, write.custom, [resource], rawAnswer),
  /** `stageValue` after the parts that this manifest lists. */
  continueValue: row(91, write.custom, [resource, a.manifest], rawAnswer),
  /** Ends the chunks in place of an empty one, if `continueValue` will bring more. */
  cutValue: row(92, write.open, [resource], done),
  /** The flag is `areMoved`. */
  keepValues: row(38, write.custom, [a.manifests, lastFlag], flags),
  abandonValue: row(39, write.custom, [a.manifestView], done),
  readValue: row(61, read.custom, [resource, byteRange, a.manifest], done),
  unnamedValues: row(67, node, [shard, a.numbers], numbers, { binds: 'shard.unnamedValues' }),
  namedValues: row(241, node, [shard, a.numbers], numbers, {
    binds: 'shard.namedValues',
  }),
  repairValues: row(
    69,
    write.refused,
    [shard, plain(c.repairStep), plain(c.repairPosition)],
    jsonAnswer<RepairStepReport>(),
    { binds: 'shard.repairValues' },
  ),

  /** The key that refers to a value, if this node can tell: see confined-owners.ts. */
  keyOfValue: row(250, node, [a.manifest], bytesOrNone),

  // Their fragments: see FragmentNode.
  appendFragment: row(62, node, [fragment, payload], done, isBulk),
  readFragment: row(63, node, [plain(c.expectedFragment), plain(c.fragmentBytes)], bytesOrNone),
  findFragments: row(64, node, [a.manifests, plain(c.trailing(c.repairFence))], answerOf(c.keys)),
  verifyFragments: row(90, node, [a.number, a.number, a.manifest], aNumber),
  removeFragments: row(65, node, [plain(c.removedBlobs)], done),
  dropFragment: row(66, node, [fragment, plain(c.repairFence)], done),
  fragmentSpace: row(85, node, [], jsonAnswer<FragmentSpace | null>()),
  hasSnapshot: row(68, node, [shard], answerOf(flag)),

  // Moves of slots: see SlotMoves.
  endGeneration: row(96, node, [shard, a.number, a.numbers], aNumber, {
    ...changes,
    binds: 'moves.end',
  }),
  slotEntries: row(97, node, [shard, a.keysAfter, a.numbers], answerOf(c.slotPage), {
    binds: 'moves.entries',
  }),
  slotChanges: row(98, node, [shard, a.numberOrNull], c.changes, { binds: 'moves.changes' }),
  clearSlots: row(99, node, [shard, a.keysAfter], answerOf(orNull(bytes)), {
    ...changes,
    binds: 'moves.clear',
  }),

  // Frames for another node: see served-relay.ts.
  openRelay: row(93, peer.open, [resource, a.number], done, { isDirect: true }),
  sendRelayed: row(94, peer.open, [resource, payload], done),
  nextRelayed: row(95, peer.open, [resource], rawAnswer),

  // The node itself.
  report: row(34, peer.custom, [], jsonAnswer<NodeReport>()),
  /** Direct, because the node's audit log must name the client. */
  takeSnapshot: row(35, admin, [], done, { isDirect: true }),
  /** Needs the role `read`, because the events of clears show keys. */
  events: row(190, read.refused, [plain(json<object>())], jsonAnswer<ThemisEvent[]>()),
  wallClock: row(172, peer.open, [], jsonAnswer<number>()),
  observe: row(200, peer.open, [anyJson], jsonAnswer<Measurements>()),
  countSagas: row(201, write.open, [anyJson], done),
  countGivenUp: row(202, read.open, [anyJson], done),
  /** `observe` with the sampled calls, which show keys. */
  observeCalls: row(203, read.refused, [anyJson], jsonAnswer<Measurements>()),
  /** Of one shard, or of all. Direct, like `takeSnapshot`. */
  compareReplicas: row(210, admin, [a.numberOrNull], jsonAnswer<ShardComparison[]>(), {
    isDirect: true,
  }),
  comparisonRequest: row(211, node, [plain(comparisonRequest)], jsonAnswer<unknown>()),
  /** One step of an erasure. Direct, like `takeSnapshot`. */
  erase: row(240, admin, [anyJson], jsonAnswer<ErasureAnswer>(), {
    isDirect: true,
  }),
  /** Null unless the node writes the archive, and makes progress. */
  archiveProgress: row(220, node, [], jsonAnswer<ArchiveProgress | null>()),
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

/** The keys, ranges and shared names in the arguments of a call. `body` keeps its position. */
export function targetsOf({ takes }: SessionMethod, body: BodyReader): CallTarget[] {
  const { bytes, at, left } = body;
  const targets = takes.flatMap((argument) => argument.targets(argument.read(body)));
  body.reset(bytes, at, at + left);
  return targets;
}
