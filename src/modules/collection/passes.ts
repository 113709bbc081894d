/**
 * Long jobs on records: index builds, migrations and clears. A pass scans a range in steps, and
 * commits each step. It ends in its usual time beside other writes:
 *
 * - It scans outside of its transactions, so inserts do not conflict with it.
 * - It stops at the key that was the last at its start, so appended records do not prolong it.
 * - A transaction conflicts when a record that it has read expires. The retry then takes only the
 *   half of its records that expire last, and leaves the others to a further transaction.
 */
import { abortable, type SignalOptions } from '../../api/level/index.js';
import { isThemisError } from '../../runtime/base/index.js';
import type { ByteDatabase, ByteTransaction } from './definition.js';
import { asBuffers, type CollectionLayout } from './layout.js';
import { recordsPerStep, type StoredSpan, spanAfter, wholeSpan } from './ranges.js';

export type TransactionStarter = <T>(work: (tx: ByteTransaction) => Promise<T>) => Promise<T>;

type ScannedKey = readonly [key: Buffer, value: unknown, expiresMs?: number | undefined];

/** `isLast`: this commit completes the step. */
type StepWork = (tx: ByteTransaction, keys: Buffer[], isLast: boolean) => Promise<unknown>;

export interface ResumablePass extends SignalOptions {
  readonly progressKey: Buffer;
  /** Resolves with false, and writes nothing, if another process has ended the job. */
  readonly work: (tx: ByteTransaction, keys: Buffer[]) => Promise<boolean>;
  readonly onProgress: (records: number) => unknown;
}

/** The pass has done the records up to the key `after`, in base64. */
interface PassPosition {
  readonly after: string;
  readonly records: number;
}

const expiryOf = ([, , expiresMs]: ScannedKey): number => expiresMs ?? Number.MAX_VALUE;

/** A scan after a write has to merge the pending writes, so one scan serves several steps. */
const keysPerScan = 16 * recordsPerStep;

export function firstKeys(
  db: ByteDatabase,
  span: StoredSpan,
  limit: number,
  { signal }: SignalOptions,
): Promise<ScannedKey[]> {
  const options = { ...asBuffers, ...span, values: false, expiries: true, limit };
  return abortable(signal, () => db.iterator(options).all());
}

/** Yields the keys of one step at a time. Some may have been deleted since their scan. */
export async function* scannedSteps(db: ByteDatabase, whole: StoredSpan, options: SignalOptions) {
  const fromEnd = { ...asBuffers, ...whole, reverse: true, limit: 1 };
  const [end] = await abortable(options.signal, () => db.keys(fromEnd).all());
  if (end === undefined) return;
  let span = { gte: whole.gte, lt: spanAfter(whole, end).gte };
  for (;;) {
    const keys = await firstKeys(db, span, keysPerScan, options);
    const last = keys.at(-1)?.[0];
    if (last === undefined) return;
    for (let at = 0; at < keys.length; at += recordsPerStep)
      yield keys.slice(at, at + recordsPerStep);
    if (last.equals(end)) return;
    span = spanAfter(span, last);
  }
}

/** Commits the work for each key once, usually in one transaction. An empty step has one, too. */
export async function commitStep(
  db: ByteDatabase,
  transact: TransactionStarter,
  step: readonly ScannedKey[],
  work: StepWork,
): Promise<void> {
  const lastExpiringFirst = step.toSorted((a, b) => expiryOf(b) - expiryOf(a));
  let done = 0;
  do {
    let part = lastExpiringFirst.slice(done);
    for (let isCommitted = false; !isCommitted; ) {
      let attempts = 0;
      try {
        await transact(async (tx) => {
          if (++attempts > 1 && (await isLastGone(db, part))) part = firstHalf(part);
          await work(
            tx,
            part.map(([key]) => key),
            done + part.length === step.length,
          );
        });
        isCommitted = true;
      } catch (error) {
        if (part.length < 2 || !isThemisError(error, 'THEMIS_BATCH_TOO_LARGE')) throw error;
        part = firstHalf(part);
      }
    }
    done += part.length;
  } while (done < step.length);
}

function firstHalf(keys: readonly ScannedKey[]): ScannedKey[] {
  return keys.slice(0, Math.ceil(keys.length / 2));
}

/** Asks the store whether the last key has expired, because a client's clock may differ. */
async function isLastGone(db: ByteDatabase, keys: readonly ScannedKey[]): Promise<boolean> {
  const last = keys.at(-1);
  return last?.[2] !== undefined && !(await db.has(last[0], asBuffers));
}

/** Passes over all records, from the saved position on. The caller deletes that at the end. */
export async function resumePass(
  db: ByteDatabase,
  layout: CollectionLayout,
  pass: ResumablePass,
): Promise<void> {
  const { progressKey, signal } = pass;
  const transact: TransactionStarter = (work) => db.transaction(work, { signal });
  // A plain get may be answered by a replica that still has the position of an earlier job.
  const bytes = await transact((tx) => tx.get(progressKey, asBuffers));
  const saved: PassPosition | undefined = bytes && JSON.parse(bytes.toString());
  const whole = wholeSpan(layout.records);
  const rest = saved === undefined ? whole : spanAfter(whole, Buffer.from(saved.after, 'base64'));
  let records = saved?.records ?? 0;
  let isNeeded = true;
  for await (const step of scannedSteps(db, rest, pass)) {
    records += step.length;
    const position: PassPosition = { after: String(step.at(-1)?.[0].toString('base64')), records };
    await commitStep(db, transact, step, async (tx, keys, isLast) => {
      isNeeded = await pass.work(tx, keys);
      if (isNeeded && isLast)
        await tx.put(progressKey, Buffer.from(JSON.stringify(position)), asBuffers);
    });
    if (!isNeeded) return;
    await pass.onProgress(records);
  }
}
