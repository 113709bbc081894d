/**
 * Long jobs on records: rehearsals, upgrades and clears. A pass scans a range in steps, and
 * commits each step. It ends in its usual time beside other writes:
 *
 * - It scans outside of its transactions, so inserts do not conflict with it.
 * - It stops at the key that was the last at its start, so appended records do not prolong it.
 * - A transaction conflicts when a record that it has read expires. The retry then takes only the
 *   half of its records that expire last, and leaves the others to a further transaction.
 *
 * A step has a bounded number of records and of bytes. A transaction with too many entries is
 * halved. The program's own code runs before the transaction, in slices of time (migrations.ts).
 */
import { abortable, type SignalOptions } from '../../api/level/index.ts';
import { isThemisError, MiB, ThemisError } from '../../runtime/base/index.ts';
import type { ByteDatabase, ByteTransaction } from './definition.ts';
import { asBuffers, type CollectionLayout } from './layout.ts';
import { recordsPerStep, type StoredSpan, spanAfter, wholeSpan } from './ranges.ts';

export type TransactionStarter = <T>(work: (tx: ByteTransaction) => Promise<T>) => Promise<T>;

export type ScannedRecord = readonly [key: Buffer, value: Buffer, expiresMs?: number | undefined];

type ScannedKey = readonly [key: Buffer, value: unknown, expiresMs?: number | undefined];

/** `isLast`: this commit completes the step. */
type StepWork = (tx: ByteTransaction, keys: Buffer[], isLast: boolean) => Promise<unknown>;

/** The pass has done the records up to the key `after`, in base64. */
interface PassPosition {
  readonly after: string;
  readonly records: number;
}

const expiryOf = ([, , expiresMs]: ScannedKey): number => expiresMs ?? Number.MAX_VALUE;

/** A step ends with the record that takes its values to this size. */
export const stepBytesMax = 2 * MiB;
/** Bytes that a transaction of several records may write, with their entries. */
const stepWriteBytesMax = 4 * stepBytesMax;
/** The cost of an operation beside its key and value, so that many short entries count, too. */
const operationBytes = 256;
/** A scan after a write has to merge the pending writes, so one scan serves several steps. */
const stepsPerScan = 16;
const scanBytesMax = 4 * stepBytesMax;

/** Counts the writes of a step's transaction. */
export class StepSize {
  readonly #isDivisible: boolean;
  #bytes = 0;

  constructor(records: number) {
    this.#isDivisible = records > 1;
  }

  /** Throws THEMIS_BATCH_TOO_LARGE, which makes `commitStep` halve the transaction. */
  add(operations: readonly { readonly key: Buffer }[], valueBytes: number): void {
    this.#bytes += valueBytes;
    for (const { key } of operations) this.#bytes += key.length + operationBytes;
    if (this.#isDivisible && this.#bytes > stepWriteBytesMax)
      throw new ThemisError('THEMIS_BATCH_TOO_LARGE', 'The step has too many writes.');
  }
}

/** The first steps of a span. Unlike `nextv`, a loop fetches only a bounded size ahead. */
async function firstSteps(db: ByteDatabase, span: StoredSpan): Promise<ScannedRecord[][]> {
  const range = { ...asBuffers, ...span, expiries: true, limit: stepsPerScan * recordsPerStep };
  const steps: ScannedRecord[][] = [];
  let step: ScannedRecord[] = [];
  let [bytes, stepEnd] = [0, stepBytesMax];
  for await (const record of db.iterator<Buffer, Buffer>(range)) {
    if (step.length === 0) steps.push(step);
    step.push(record);
    bytes += record[1].length;
    if (step.length < recordsPerStep && bytes < stepEnd) continue;
    if (bytes >= scanBytesMax) break;
    step = [];
    stepEnd = bytes + stepBytesMax;
  }
  return steps;
}

/** The span up to the key that is its last now; null if it has none. */
async function spanUpToLast(db: ByteDatabase, span: StoredSpan, options: SignalOptions) {
  const fromEnd = { ...asBuffers, ...span, reverse: true, limit: 1 };
  const [last] = await abortable(options.signal, () => db.keys(fromEnd).all());
  return last === undefined ? null : { gte: span.gte, lt: spanAfter(span, last).gte };
}

/** Yields the records of one step at a time. Some may have changed since their scan. */
export async function* scannedSteps(db: ByteDatabase, whole: StoredSpan, options: SignalOptions) {
  let rest = await spanUpToLast(db, whole, options);
  while (rest !== null && !rest.gte.equals(rest.lt)) {
    const span = rest;
    const steps = await abortable(options.signal, () => firstSteps(db, span));
    const last = steps.at(-1)?.at(-1)?.[0];
    if (last === undefined) return;
    yield* steps;
    rest = spanAfter(span, last);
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
  let recordsMax = step.length;
  do {
    let part = lastExpiringFirst.slice(done, done + recordsMax);
    for (let isCommitted = false; !isCommitted;) {
      let attempts = 0;
      try {
        await transact(async (tx) => {
          if (++attempts > 1 && (await isLastGone(db, part))) part = firstHalf(part);
          return await work(
            tx,
            part.map(([key]) => key),
            done + part.length === step.length,
          );
        });
        isCommitted = true;
      } catch (error) {
        if (part.length < 2 || !isThemisError(error, 'THEMIS_BATCH_TOO_LARGE')) throw error;
        part = firstHalf(part);
        recordsMax = part.length;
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

/** The position after these records, of which `records` counts the last. */
export function encodedPosition(done: readonly ScannedRecord[], records: number): Buffer {
  const position: PassPosition = { after: String(done.at(-1)?.[0].toString('base64')), records };
  return Buffer.from(JSON.stringify(position));
}

/** The records after the earliest of the saved positions, and the count of those before. */
export function remainingRecords(
  layout: CollectionLayout,
  saved: readonly (Buffer | undefined)[],
): { span: StoredSpan; records: number } {
  const whole = wholeSpan(layout.records);
  const rests = saved.map((bytes) => {
    if (bytes === undefined) return { span: whole, records: 0 };
    const { after, records }: PassPosition = JSON.parse(bytes.toString());
    return { span: spanAfter(whole, Buffer.from(after, 'base64')), records };
  });
  return rests.reduce((one, other) => (other.span.gte.compare(one.span.gte) < 0 ? other : one));
}
