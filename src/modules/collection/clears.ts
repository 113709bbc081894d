/**
 * Deletes a range of records. A clear that needs several transactions is finished after a crash:
 *
 * 1. One scan lists the key and stamp of each record. Each commit stores a list.
 * 2. One commit marks the lists as complete. Until then, no record is deleted.
 * 3. Each list is deleted with those of its records that still have their stamp.
 *
 * The opening of a collection runs step 3 for every complete clear, also beside its caller. Each
 * write has a new stamp, so no later write is deleted, however late or often the step runs. Writers
 * need not read the mark, which a program of 0.6.0 would ignore.
 */
import { randomUUID } from 'node:crypto';
import type { SignalOptions } from '../../api/level/index.ts';
import { bufferOf, KiB, latin1 } from '../../runtime/base/index.ts';
import { nodeClock, unlessRejected } from '../../runtime/io/index.ts';
import { cborEncoding } from '../common/index.ts';
import {
  type ByteDatabase,
  type ByteTransaction,
  type CollectionReader,
  definitionChanged,
  readDefinition,
} from './definition.ts';
import { asBuffers, type CollectionLayout, hasVersion, versionOfRecord } from './layout.ts';
import { commitStep, type ScannedRecord, stepBytesMax, type TransactionStarter } from './passes.ts';
import type { StoredSpan } from './ranges.ts';
import { type ChangeTerms, writeChanges } from './writes.ts';

export interface ClearedRecords {
  readonly layout: CollectionLayout;
  readonly span: StoredSpan;
  /** Gets the first key of each step, and throws if the step must not be deleted. */
  readonly checkKey: (key: Buffer) => void;
}

type ListedRecord = readonly [key: Buffer, version: string, expiresMs: number | undefined];

interface ClearMark {
  readonly id: string;
  readonly lists: number;
  /** When the last list was stored. Absent once the lists are complete. */
  readonly listedMs?: number;
}

interface ClearAccess {
  readonly db: ByteDatabase;
  readonly transact: TransactionStarter;
  readonly layout: CollectionLayout;
}

/** A list of this size fits a command of the smallest log. */
const listBytesMax = 32 * KiB;
const bytesBesideKey = 24;
/** After this pause in step 1, the clear has lost its caller. */
const listingPauseMsMax = 3_600_000;
const clock = nodeClock();

/** Resolves with the number of deleted records. */
export async function clearAtOnce(tx: ByteTransaction, cleared: ClearedRecords): Promise<number> {
  let deleted = 0;
  for await (const step of stepsOf(tx, cleared))
    deleted += await deleteStep(tx, cleared.layout, step, {});
  return deleted;
}

/** Resolves with the number of deleted records. */
export async function clearInSteps(
  access: ClearAccess,
  cleared: ClearedRecords,
  options: SignalOptions,
): Promise<number> {
  let attempts = 0;
  // A scan conflicts with inserts and expiries, and a clear by lists does not.
  const attempt = access.transact(async (tx) => {
    if (++attempts > 1) return null;
    const steps: ScannedRecord[][] = [];
    for await (const step of stepsOf(tx, cleared)) if (steps.push(step) > 1) return null;
    return await deleteStep(tx, cleared.layout, steps[0] ?? [], { isStep: true });
  });
  const deleted = await unlessRejected(attempt, 'THEMIS_BATCH_TOO_LARGE');
  return deleted ?? (await clearByLists(access, cleared, options));
}

async function clearByLists(access: ClearAccess, cleared: ClearedRecords, options: SignalOptions) {
  const { db, transact, layout } = access;
  const id = randomUUID();
  let [lists, records] = [0, 0];
  const save = (mark: ClearMark, list?: ListedRecord[]) =>
    transact(async (tx) => {
      await readDefinition(tx, layout);
      if (lists > 0 && !(await tx.has(layout.clearKey(id), asBuffers)))
        throw definitionChanged(layout, 'has discarded a clear that had paused; call it again');
      if (list) await tx.put(layout.listKey(id, lists), cborEncoding.encode(list), asBuffers);
      await tx.put(layout.clearKey(id), Buffer.from(JSON.stringify(mark)), asBuffers);
    });
  for await (const step of stepsOf(db, cleared, options.signal)) {
    const list = step.map(([key, value, ms]): ListedRecord => [key, versionOfRecord(value), ms]);
    records += list.length;
    const saving = save({ id, lists: lists + 1, listedMs: clock.wallMs() }, list);
    // A full disk takes only deletes, and a clear must be able to make room.
    if ((await unlessRejected(saving, 'THEMIS_DISK_FULL')) === null)
      records -= await deleteListed(access, list);
    else lists++;
  }
  await unlessRejected(save({ id, lists }), 'THEMIS_DISK_FULL');
  return records - (await finishClear(access, { id, lists }));
}

/** Finishes the clears whose lists are complete, and discards those that have lost their caller. */
export async function finishClears(access: ClearAccess, { signal }: SignalOptions): Promise<void> {
  const { db, transact, layout } = access;
  const marks = db.values({ ...asBuffers, prefix: layout.clearKey(''), signal });
  for (const bytes of await marks.all()) {
    const mark: ClearMark = JSON.parse(bytes.toString());
    if (mark.listedMs === undefined) await finishClear(access, mark);
    else if (clock.wallMs() - mark.listedMs > listingPauseMsMax) {
      await transact(async (tx) => {
        if (!(await tx.get(layout.clearKey(mark.id), asBuffers))?.equals(bytes)) return;
        for (let at = 0; at < mark.lists; at++)
          await tx.del(layout.listKey(mark.id, at), asBuffers);
        await tx.del(layout.clearKey(mark.id), asBuffers);
      });
    }
  }
}

async function* stepsOf(from: CollectionReader, cleared: ClearedRecords, signal?: AbortSignal) {
  const range = { ...asBuffers, ...cleared.span, expiries: true, signal };
  const step: ScannedRecord[] = [];
  let [listBytes, valueBytes] = [0, 0];
  for await (const record of from.iterator(range)) {
    if (step.push(record) === 1) cleared.checkKey(record[0]);
    listBytes += record[0].length + bytesBesideKey;
    valueBytes += record[1].length;
    if (listBytes < listBytesMax && valueBytes < stepBytesMax) continue;
    [listBytes, valueBytes] = [0, 0];
    yield step.splice(0);
  }
  if (step.length > 0) yield step;
}

async function deleteStep(
  tx: ByteTransaction,
  layout: CollectionLayout,
  step: ScannedRecord[],
  terms: ChangeTerms,
) {
  const read = [...step.map(([, value]) => value), await tx.get(layout.definitionKey, asBuffers)];
  const deletions = step.map(([key]) => ({ key }));
  return await writeChanges(tx, layout, deletions, terms, read);
}

/** Resolves with the number of listed records that other calls have replaced or deleted. */
async function finishClear(access: ClearAccess, { id, lists }: ClearMark): Promise<number> {
  const { db, transact, layout } = access;
  let missed = 0;
  for (let at = 0; at < lists; at++) {
    // A plain get may be answered by a replica that lags.
    const [bytes] = await db.getMany([layout.listKey(id, at)], asBuffers);
    if (bytes === undefined) continue;
    const decoded = cborEncoding.decode(bytes) as ListedRecord[];
    const list = decoded.map(([key, ...rest]): ListedRecord => [bufferOf(key), ...rest]);
    missed += await deleteListed(access, list, layout.listKey(id, at));
  }
  await transact((tx) => tx.del(layout.clearKey(id), asBuffers));
  return missed;
}

/** Resolves as `finishClear` does. */
async function deleteListed(access: ClearAccess, list: ListedRecord[], listKey?: Buffer) {
  const { db, transact, layout } = access;
  const versions = new Map(list.map(([key, version]) => [latin1(key), version]));
  await commitStep(db, transact, list, async (tx, keys, isLast) => {
    const values = await tx.getMany(keys, asBuffers);
    // An opening has finished this list.
    if (listKey && !(await tx.has(listKey, asBuffers))) return;
    const unchanged: ScannedRecord[] = [];
    for (const [at, key] of keys.entries()) {
      const value = values[at];
      if (value && hasVersion(value, versions.get(latin1(key)))) unchanged.push([key, value]);
      else versions.delete(latin1(key));
    }
    await deleteStep(tx, layout, unchanged, { isStep: true });
    if (isLast && listKey) await tx.del(listKey, asBuffers);
  });
  return list.length - versions.size;
}
