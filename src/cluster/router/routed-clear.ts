/**
 * Clears a range over shards. A mark in each shard's log comes first, and the shard deletes only
 * keys that were written before its mark.
 *
 * A mark is no write of the session, so a change of leader could reorder it with them. It is sent
 * when the earlier writes have an outcome, and later writes of the range wait for it.
 *
 * Before several shards delete, one transaction records the clear in all of them. Each can then
 * finish without this router: see store/core/shard/unfinished-clears.ts.
 */

import { defaultProtocol } from '../../protocols/transaction/index.ts';
import { isThemisError, type KeyRange, KiB, must, ThemisError } from '../../runtime/base/index.ts';
import { asInternal, pagesOf, type StoreCursor } from '../../storage/state/index.ts';
import type { ShardCut, ShardMarks, ShardService } from '../../store/contract/index.ts';
import { putClearRecord } from '../../store/writes/index.ts';
import type { ShardLeader } from './routes/shard-leader.ts';
import type { RoutedShards } from './routes/shard-route.ts';
import { coordinateAt } from './transactions/coordinated-commit.ts';
import type { NodeCommitDeps } from './transactions/one-round-commit.ts';

export interface ClearedShards extends RoutedShards {
  /** Scans at the snapshot of the clear, if it has one. */
  readonly iterate: (range: KeyRange) => StoreCursor;
  readonly snapshot: (() => Promise<readonly ShardCut[]>) | null;
  /** Called when later writes can no longer change which keys are deleted. */
  readonly marked: () => void;
  /** `commitClearRecords` by the node of `home`; null until every node has this release. */
  readonly record:
    | ((home: ShardService, marks: ShardMarks, range: KeyRange) => Promise<void>)
    | null;
}

/** The first `limit` keys of a range. */
interface SelectedKeys {
  /** From the lowest key to the highest. */
  readonly range: KeyRange;
  readonly shards: ReadonlySet<number>;
  /** Null unless one command of one shard can delete them. */
  readonly few: readonly Uint8Array[] | null;
}

/** Keys that one round reads or deletes. */
const keysMax = 1000;
/** A command with keys of this size fits the smallest log. */
const fewKeysBytesMax = 32 * KiB;

export async function clearOverShards(
  shards: ClearedShards,
  range: KeyRange,
  limit: number,
): Promise<void> {
  const marks = await markAll(shards, range);
  if (limit === Number.POSITIVE_INFINITY && shards.snapshot === null) {
    shards.marked();
    return clearRange(shards, marks, range).catch(throwUnfinished);
  }
  // The router scans, because a limit or a snapshot applies to all shards together.
  const selected = await select(shards, range, limit);
  if (selected === null) return;
  const own = Array.from(selected.shards, (shard) => markOf(marks, shard));
  const clear = async (): Promise<void> => {
    if (selected.few !== null) return clearKeys(shards, own, selected.few);
    if (shards.snapshot === null) return clearRange(shards, own, selected.range);
    return clearSnapshot(shards, own, selected.range, await shards.snapshot());
  };
  return clear().catch(throwUnfinished);
}

/** Each shard scans and deletes its own keys. A single shard writes its record itself. */
async function clearRange(shards: ClearedShards, marks: ShardMarks, range: KeyRange) {
  if (marks.length > 1) await record(shards, marks, range);
  await Promise.all(marks.map((mark) => clearAt(shards, mark, range)));
}

/** Only the snapshot shows which of the keys that were written after it must be deleted, too. */
async function clearSnapshot(
  shards: ClearedShards,
  marks: ShardMarks,
  range: KeyRange,
  cuts: readonly ShardCut[],
): Promise<void> {
  const unwritten = marks.map(({ shard }) => {
    // After a split, the snapshot has no version of the shard.
    const cut = cuts.find((one) => one.shard === shard);
    return { shard, upTo: cut?.version ?? 0 };
  });
  await record(shards, unwritten, range);
  for await (const keys of keysOf(shards, range)) await clearKeys(shards, marks, keys);
  // This finds no key, and deletes the records.
  await Promise.all(unwritten.map((mark) => clearAt(shards, mark, range)));
}

async function clearKeys(shards: ClearedShards, marks: ShardMarks, keys: readonly Uint8Array[]) {
  const byShard = Map.groupBy(keys, shards.shardOf);
  await Promise.all(
    Array.from(byShard, async ([shard, own]) => clearAt(shards, markOf(marks, shard), own)),
  );
}

/** Null without keys. */
async function select(
  shards: ClearedShards,
  range: KeyRange,
  limit: number,
): Promise<SelectedKeys | null> {
  const owners = new Set<number>();
  let [first, last]: (readonly Uint8Array[])[] = [];
  for await (const keys of keysOf(shards, range, limit)) {
    // The first page has fixed the versions that the scan reads.
    if (first === undefined) shards.marked();
    first ??= keys;
    last = keys;
    for (const key of keys) owners.add(shards.shardOf(key));
  }
  if (first === undefined) return null;
  const [start, end] = [must(first[0], 'a page has a key'), must(last?.at(-1), 'so has the last')];
  const bytes = first.reduce((sum, key) => sum + key.length, 0);
  const areFew = last === first && owners.size === 1 && bytes <= fewKeysBytesMax;
  return {
    range: range.reverse === true ? { gte: end, lte: start } : { gte: start, lte: end },
    shards: owners,
    few: areFew ? first : null,
  };
}

async function* keysOf({ iterate }: ClearedShards, range: KeyRange, limit?: number) {
  const cursor = iterate(asInternal({ ...range, keysOnly: true }));
  for await (const page of pagesOf(cursor, keysMax, limit)) yield page.map(([key]) => key);
}

/** These codes promise that nothing was done, which is false once a clear may have a record. */
const refusals: readonly string[] = [
  'THEMIS_UNAVAILABLE',
  'THEMIS_SLOT_MOVED',
  'THEMIS_OVERLOADED',
];

function throwUnfinished(error: unknown): never {
  if (!isThemisError(error) || !refusals.includes(error.code)) throw error;
  const message =
    'The clear was interrupted by a split or an outage. If it has deleted a key, Themis deletes ' +
    'the others, too. Call it again to be sure.';
  throw new ThemisError('THEMIS_OUTCOME_UNKNOWN', message, error);
}

function markAll({ keyShards, routeTo }: RoutedShards, range: KeyRange): Promise<ShardMarks> {
  const routes = keyShards().shardsOf(range).map(routeTo);
  const marked = routes.map(async ({ leader, writer }) => {
    await writer.whenEnded();
    // `confirm` waits for decided commits.
    const mark = (service: ShardService) => service.confirm().then(() => service.mark());
    return { shard: leader.group, upTo: await repeated(leader, mark) };
  });
  return Promise.all(marked);
}

function markOf(marks: ShardMarks, shard: number): ShardMarks[number] {
  const mark = marks.find((one) => one.shard === shard);
  if (mark !== undefined) return mark;
  throw new ThemisError('THEMIS_SLOT_MOVED', 'A shard was split after the marks of a clear.');
}

async function record(shards: ClearedShards, marks: ShardMarks, range: KeyRange): Promise<void> {
  const { record: recordAt, leaderOf } = shards;
  const leader = leaderOf(must(marks[0], 'a clear has a shard').shard);
  if (recordAt !== null) await repeated(leader, (home) => recordAt(home, marks, range));
}

/** Writes a record in each shard, or in none. `home` leads the first shard, in this process. */
export async function commitClearRecords(
  home: ShardService,
  deps: NodeCommitDeps,
  { marks, range, beganMs }: { marks: ShardMarks; range: KeyRange; beganMs: number },
): Promise<void> {
  const parts = marks.map(({ shard, upTo }) => {
    const operations = [putClearRecord({ range, upTo, beganMs })];
    return { shard, operations, reads: { tracked: null }, ticket: null };
  });
  const name = await deps.routeTo(home.group).commits.newName(home.transactionShard().ballot);
  const failure = await coordinateAt(home, { name, protocol: defaultProtocol, parts }, deps);
  if (failure !== null) throw failure;
}

async function clearAt(
  { leaderOf }: ClearedShards,
  { shard, upTo }: ShardMarks[number],
  what: KeyRange | readonly Uint8Array[],
): Promise<void> {
  await repeated(leaderOf(shard), (service) => service.clear(upTo, what));
}

/** A change of leader aborts the transaction of the records with a conflict. */
const interruptions: readonly string[] = ['THEMIS_OUTCOME_UNKNOWN', 'THEMIS_TRANSACTION_CONFLICT'];

/** Marks, records and deletes up to a mark are idempotent, so an unknown outcome is repeated, too. */
function repeated<T>(leader: ShardLeader, work: (service: ShardService) => Promise<T>): Promise<T> {
  return leader.call((service) =>
    work(service).catch((error: unknown) => {
      if (!isThemisError(error) || !interruptions.includes(error.code)) throw error;
      throw new ThemisError('THEMIS_NOT_LEADER', 'The leader was lost during a clear.', error);
    }),
  );
}
