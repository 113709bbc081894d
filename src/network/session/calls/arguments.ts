/**
 * The arguments that rows are made of. An argument is a codec that also lists the keys and ranges
 * in its value. A row accepts no bare codec, so a new argument must declare what it refers to.
 */
import type { LeaseRequest } from '../../../protocols/leases/index.ts';
import {
  type KeySpan,
  keyOf,
  type Reads,
  rangeOf,
  type ShardPart,
  type VersionedReads,
} from '../../../protocols/transaction/index.ts';
import { type KeyRange, keyAbovePrefix } from '../../../runtime/base/index.ts';
import {
  allOf,
  bytes,
  type Codec,
  json,
  lastBytes,
  listOf,
  orNull,
  text,
  varint,
  varintOrNull,
} from '../../../runtime/codec/index.ts';
import type { JoinQuery } from '../../../storage/state/index.ts';
import type { TransactionCommit } from '../../../store/contract/index.ts';
import type { WriteOperation } from '../../../store/writes/index.ts';
import * as c from './codecs.ts';
import * as commands from './command-codecs.ts';
import * as t from './commit-codecs.ts';
import * as j from './join-codecs.ts';
import * as checked from './json-codecs.ts';
import * as tracked from './tracked-read-codecs.ts';

/**
 * Data that an argument refers to. A confined client needs all roles of the call for it, unless it
 * has the `use` of a read.
 */
export type CallTarget =
  /** Only a put has a `value`. */
  | {
      readonly kind: 'key';
      readonly key: Uint8Array;
      readonly use?: 'read' | 'delete';
      readonly value?: Uint8Array;
      readonly expiresMs?: number | undefined;
    }
  /** `{}` is all keys. Only a span has a `use`; it includes the end of the range that was read. */
  | { readonly kind: 'range'; readonly range: KeyRange; readonly use?: 'read' }
  /** Not a key, but shared by all connections. `name` is as the caller sent it, unchecked. */
  | { readonly kind: SharedKind; readonly name: unknown };

type SharedKind = 'lease' | 'manifest' | 'ticket' | 'transaction' | 'writeSession';

export interface Argument<T, Written = T> extends Codec<T, Written> {
  targets(value: T): readonly CallTarget[];
  /** See manifest-check.ts. A commit is too long to decode twice, so its handler checks it. */
  readonly hasManifests?: true;
}

function argument<T, Written>(
  { write, read }: Codec<T, Written>,
  targets: (value: T) => readonly CallTarget[],
): Argument<T, Written> {
  return { write, read, targets };
}

/** An argument that refers to no key and to nothing of another client, such as a count. */
export function plain<T, Written>(codec: Codec<T, Written>): Argument<T, Written> {
  return argument(codec, () => []);
}

function withManifests<T, Written>(one: Argument<T, Written>): Argument<T, Written> {
  return { ...one, hasManifests: true };
}

const keyTarget = (key: Uint8Array): CallTarget => ({ kind: 'key', key });
const rangeTarget = (range: KeyRange): CallTarget => ({ kind: 'range', range });
const readTarget = (key: Uint8Array): CallTarget => ({ kind: 'key', key, use: 'read' });
const deleteTarget = (key: Uint8Array): CallTarget => ({ kind: 'key', key, use: 'delete' });
const spanTarget = (span: KeySpan): CallTarget => {
  return { kind: 'range', range: rangeOf(span), use: 'read' };
};

/** Null and undefined refer to nothing. */
function named(kind: SharedKind, name: unknown): CallTarget[] {
  return name === null || name === undefined ? [] : [{ kind, name }];
}

export function operationTargets(operations: readonly WriteOperation[]): CallTarget[] {
  return operations.flatMap((one): CallTarget[] => {
    if (one.type === 'del') return [deleteTarget(one.key)];
    const { type, key, value, expiresMs } = one;
    return [
      { kind: 'key', key, value, expiresMs },
      ...named('manifest', type === 'blob' ? value : null),
    ];
  });
}

function keyAndSpanTargets({ keys, spans }: Reads): CallTarget[] {
  return [...Array.from(keys, (name) => readTarget(keyOf(name))), ...spans.map(spanTarget)];
}

function readTargets({ tracked }: VersionedReads): CallTarget[] {
  return tracked === null ? [] : keyAndSpanTargets(tracked);
}

function partTargets({ reads, operations, ticket }: ShardPart): CallTarget[] {
  return [...readTargets(reads), ...operationTargets(operations), ...named('ticket', ticket)];
}

function commitTargets({ name, parts, deadlines }: TransactionCommit): CallTarget[] {
  const held = [...(deadlines?.held.values() ?? [])].flatMap(({ spans }) => spans.map(spanTarget));
  return [...named('transaction', name), ...parts.flatMap(partTargets), ...held];
}

/** An index entry may point to any key with the prefix. */
function joinTargets(
  range: KeyRange,
  { prefix }: JoinQuery['join'],
  condition: { readonly key: Uint8Array } | null | undefined,
): CallTarget[] {
  const lt = keyAbovePrefix(prefix);
  const records = rangeTarget(lt === null ? { gte: prefix } : { gte: prefix, lt });
  return [rangeTarget(range), records, ...(condition ? [keyTarget(condition.key)] : [])];
}

// Numbers.
export const number = plain(varint);
export const numberOrNull = plain(varintOrNull);
export const numbers = plain(allOf(varint));
export const lastNumber = plain(c.trailing(varint));

// Keys and ranges. A `last` argument ends the body; a `View` is not copied.
export const keyView = argument(c.view, (key) => [keyTarget(key)]);
export const lastKey = argument(lastBytes, (key) => [keyTarget(key)]);
export const lastKeyView = argument(c.lastView, (key) => [keyTarget(key)]);
export const seekKey = argument(c.trailing(bytes), (key) => (key ? [keyTarget(key)] : []));
export const keys = argument(c.keys, (all) => all.map(keyTarget));
export const keyViews = argument(c.keyViews, (all) => all.map(keyTarget));
export const range = argument(c.range, (one) => [rangeTarget(one)]);
export const rangeOrAll = argument(orNull(c.range), (one) => [rangeTarget(one ?? {})]);
export const keysAfter = argument(orNull(bytes), (gt) => [rangeTarget(gt === null ? {} : { gt })]);
export const rangeOrKeys = argument(c.rangeOrKeys, (what) => {
  return Array.isArray(what) ? what.map(deleteTarget) : [rangeTarget(what as KeyRange)];
});

// Requests with keys and ranges inside.
export const rangesRequest = argument(c.rangesRequest, ({ range }) => [rangeTarget(range)]);
export const joinRequest = argument(j.joinRequest, ({ ranges, join, condition }) => {
  return joinTargets(ranges.range, join, condition);
});
export const joinQuery = argument(j.joinQuery, ({ gte, lt, join, condition }) => {
  return joinTargets({ gte, lt }, join, condition);
});
export const spaceRequest = argument(c.spaceRequest, ({ kind, start, end }) => {
  return [rangeTarget(kind === 'totals' ? {} : { gte: start, lt: end })];
});
export const repairRequest = argument(c.repairRequest, (request) => {
  return [request.kind === 'key' ? keyTarget(request.key) : rangeTarget({})];
});
export const spanEdit = argument(c.spanEdit, ({ added }) => {
  return added.map(({ span }) => spanTarget(span));
});

// Writes.
export const writeSession = argument(varint, (name) => named('writeSession', name));
export const writeSessionOrNew = argument(varintOrNull, (name) => named('writeSession', name));
export const operations = argument(c.operations, operationTargets);
export const operationsWithManifests = withManifests(
  argument(c.operationsWithManifests, operationTargets),
);

// Commands.
export const commandNumber = argument(commands.commandNumber, ({ session, name }) => {
  return [...named('writeSession', session), ...named('transaction', name)];
});
export const command = argument(commands.command, ({ steps }) => {
  return steps.flatMap((step) => {
    if (step.type === 'put' || step.type === 'del') return operationTargets([step]);
    return step.type === 'add' ? keyTarget(step.key) : readTarget(step.key);
  });
});

// Commits.
export const trackRequest = argument(tracked.trackRequest, ({ keys, span }) => {
  return [...keys.map(keyTarget), ...(span === null ? [] : [spanTarget(span)])];
});
export const trackedScan = argument(tracked.trackedScan, ({ range }) => [rangeTarget(range)]);
export const reads = argument(t.reads, readTargets);
export const turnKeys = argument(t.turnKeys, keyAndSpanTargets);
export const ticket = argument(varint, (name) => named('ticket', name));
export const heldExpiries = argument(t.heldExpiries, ({ spans }) => spans.map(spanTarget));
export const commitRequest = argument(t.commitRequest, partTargets);
export const transactionCommit = argument(t.transactionCommit, commitTargets);
export const commitUnderBallot = argument(t.commitUnderBallot, commitTargets);
export const commitForVersion = argument(t.commitForVersion, commitTargets);

const ofTransaction = (name: string) => named('transaction', name);
const ofEnds = (ends: readonly { readonly transaction: string }[]) => {
  return ends.flatMap(({ transaction }) => ofTransaction(transaction));
};

export const transaction = argument(text, ofTransaction);
/** Checked, because it becomes part of a key. */
export const newTransaction = argument(t.transactionName, ofTransaction);
export const transactions = argument(listOf(text), (all) => all.flatMap(ofTransaction));
export const partEnds = argument(listOf(t.partEnd), ofEnds);
/** The answer may describe any transaction of the shard. */
export const partsWanted = argument(checked.partsWanted, () => [rangeTarget({})]);

// Leases. The JSON is not validated yet, and may be null.
export const leaseRequest = argument(json<LeaseRequest>(), (request) => {
  return [{ kind: 'lease', name: request?.name }];
});
export const leaseName = argument(json<string>(), (name) => [{ kind: 'lease', name }]);

// Large values.
export const manifest = withManifests(argument(lastBytes, (name) => named('manifest', name)));
export const manifestView = withManifests(argument(c.lastView, (name) => named('manifest', name)));
export const manifests = withManifests(
  argument(c.keys, (all) => all.flatMap((one) => named('manifest', one))),
);
