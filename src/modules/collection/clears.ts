/**
 * Deletes a range of records in steps. A step scans within its transaction, so it reads each record
 * once, and only its key unless the collection has an index.
 *
 * Such a scan conflicts with inserts and expiries. So a step that fails is repeated as a pass
 * (passes.ts), which ends beside any other writes.
 */
import { deleteStored } from '../../api/database/index.ts';
import type { SignalOptions } from '../../api/level/index.ts';
import { isThemisError } from '../../runtime/base/index.ts';
import { nodeClock } from '../../runtime/io/index.ts';
import { type ByteDatabase, type ByteTransaction, definitionIn } from './definition.ts';
import { asBuffers, type CollectionLayout } from './layout.ts';
import {
  commitStep,
  scannedSteps,
  spanUpToLast,
  stepBytesMax,
  type TransactionStarter,
} from './passes.ts';
import { recordsPerStep, type StoredSpan, spanAfter } from './ranges.ts';
import { type ChangeTerms, writeChanges } from './writes.ts';

export interface ClearedRecords {
  readonly layout: CollectionLayout;
  readonly span: StoredSpan;
  /** Gets the first key of each step, and throws if the step must not be deleted. */
  readonly checkKey: (key: Buffer) => void;
}

interface ScannedStep {
  readonly keys: Buffer[];
  /** The values of the keys and of the definition; null if no index needs them. */
  readonly read: (Buffer | undefined)[] | null;
  /** The rest of the span; null at its end. */
  readonly rest: StoredSpan | null;
}

/** Deleting a record takes a fraction of the time of writing one, and a key alone even less. */
const indexedPerStep = 4 * recordsPerStep;
const keysPerStep = 16 * recordsPerStep;
/** The store reads past the values of the keys, so long records could outlast a transaction. */
const keyScanMsMax = 500;
const clock = nodeClock();

/** Resolves with the number of deleted records. */
export async function clearAtOnce(tx: ByteTransaction, cleared: ClearedRecords): Promise<number> {
  let deleted = 0;
  for (let span: StoredSpan | null = cleared.span; span !== null;) {
    const step = await scanStep(tx, cleared.layout, span);
    await deleteStep(tx, cleared, step, {});
    deleted += step.keys.length;
    span = step.rest;
  }
  return deleted;
}

/** Resolves with the number of deleted records. */
export async function clearInSteps(
  db: ByteDatabase,
  transact: TransactionStarter,
  cleared: ClearedRecords,
  options: SignalOptions,
): Promise<number> {
  let deleted = 0;
  let span: StoredSpan | null = cleared.span;
  for (let isFirst = true; span !== null; isFirst = false) {
    const { step, isDeleted } = await tryStep(transact, cleared, span);
    const { gte, lt }: StoredSpan = span;
    const own = { gte, lt: step?.rest?.gte ?? lt };
    deleted += isDeleted
      ? (step?.keys.length ?? 0)
      : await clearAsPass(db, transact, { ...cleared, span: own }, options);
    span = step?.rest ?? null;
    // Records that are appended from now on do not prolong the clear.
    if (isFirst && span !== null) span = await spanUpToLast(db, span, options);
  }
  return deleted;
}

/** Makes one attempt. `step` is null if that has failed before the end of its scan. */
async function tryStep(transact: TransactionStarter, cleared: ClearedRecords, span: StoredSpan) {
  const outcome = { step: null as ScannedStep | null, isDeleted: false };
  let attempts = 0;
  try {
    await transact(async (tx) => {
      if (++attempts > 1) return;
      outcome.step = await scanStep(tx, cleared.layout, span);
      await deleteStep(tx, cleared, outcome.step, { isStep: true });
    });
    outcome.isDeleted = attempts === 1;
  } catch (error) {
    if (!isThemisError(error, 'THEMIS_BATCH_TOO_LARGE')) throw error;
  }
  return outcome;
}

async function clearAsPass(
  db: ByteDatabase,
  transact: TransactionStarter,
  { layout, span, checkKey }: ClearedRecords,
  options: SignalOptions,
): Promise<number> {
  let deleted = 0;
  const counting: TransactionStarter = async (work) => {
    const result = await transact(work);
    deleted += Number(result);
    return result;
  };
  for await (const step of scannedSteps(db, span, options)) {
    await commitStep(db, counting, step, (tx, keys) => {
      checkKey(keys[0] as Buffer);
      return writeChanges(tx, layout, keys.map(deletionOf), { isStep: true });
    });
  }
  return deleted;
}

async function scanStep(
  tx: ByteTransaction,
  layout: CollectionLayout,
  span: StoredSpan,
): Promise<ScannedStep> {
  const definition = await tx.get(layout.definitionKey, asBuffers);
  const { indexes } = definitionIn(layout, definition);
  if (indexes.every(({ state }) => state === 'dropping')) return scanKeys(tx, span);
  const [keys, values]: [Buffer[], Buffer[]] = [[], []];
  let bytes = 0;
  for await (const [key, value] of tx.iterator({ ...asBuffers, ...span, limit: indexedPerStep })) {
    keys.push(key);
    values.push(value);
    bytes += value.length;
    if (keys.length < indexedPerStep && bytes < stepBytesMax) continue;
    return { keys, read: [...values, definition], rest: spanAfter(span, key) };
  }
  return { keys, read: [...values, definition], rest: null };
}

async function scanKeys(tx: ByteTransaction, span: StoredSpan): Promise<ScannedStep> {
  const keys: Buffer[] = [];
  const endMs = clock.monotonicMs() + keyScanMsMax;
  await using scan = tx.keys({ ...asBuffers, ...span, limit: keysPerStep });
  for (;;) {
    const page = await scan.nextv(2 * recordsPerStep);
    const last = page.at(-1);
    if (last === undefined) return { keys, read: null, rest: null };
    keys.push(...page);
    if (keys.length < keysPerStep && clock.monotonicMs() < endMs) continue;
    return { keys, read: null, rest: spanAfter(span, last) };
  }
}

async function deleteStep(
  tx: ByteTransaction,
  { layout, checkKey }: ClearedRecords,
  { keys, read }: ScannedStep,
  terms: ChangeTerms,
): Promise<void> {
  if (keys[0] === undefined) return;
  checkKey(keys[0]);
  const deletions = keys.map(deletionOf);
  if (read === null) await tx[deleteStored](deletions);
  else await writeChanges(tx, layout, deletions, terms, read);
}

function deletionOf(key: Buffer) {
  return { type: 'del', key } as const;
}
