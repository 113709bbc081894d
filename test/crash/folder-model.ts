/**
 * The writes of the crash tests' processes, and the states that are valid after a kill.
 *
 * A folder is written by workers. Each worker owns a few keys, numbers its writes, and has at most
 * `depth` of them in flight; write `n` of a worker is a function of seed, worker and `n`. As writes
 * take effect in the order of the calls, a worker whose writes up to `r` were reported must be
 * found exactly as after write `m`, for one `m` from `r` to `r + depth`: an acknowledged write that
 * is missing, half a batch, or anything else gives contents that no `m` explains.
 *
 *   key      worker/slot
 *   value    n, length, then bytes that depend on worker, slot, n and length; or nothing at all
 *            where the number says that the value is empty
 */
import { must } from '../../src/runtime/base/index.ts';
import { seededRandom } from '../../src/runtime/io/index.ts';

export const workers = 24;
export const slots = 6;
/** Writes of one worker in flight. */
export const depth = 4;
/** Numbers of a round start at its number times this. */
export const roundStride = 1_000_000;

const headerBytes = 8;
const valueBytesMax = 200 * 1024;
/** The write number of an absent slot. */
const absent = 0;

/** One key of a write; `n` 0 deletes. */
export interface SlotWrite {
  readonly slot: number;
  readonly n: number;
}

export function keyOf(worker: number, slot: number): string {
  return `${worker}/${slot}`;
}

/** Write `n` of a worker: one put, one delete, or a batch of both. */
export function workerWrite(seed: number, worker: number, n: number): readonly SlotWrite[] {
  const random = seededRandom(seed).stream(`${worker} ${n}`);
  const kind = random.below(10);
  const one = (): SlotWrite => {
    const isDelete = random.below(5) === 0;
    return { slot: random.below(slots), n: isDelete ? absent : n };
  };
  if (kind < 6) return [{ slot: random.below(slots), n }];
  if (kind < 7) return [{ slot: random.below(slots), n: absent }];
  const bySlot = new Map(Array.from({ length: 2 + random.below(5) }, one).map((w) => [w.slot, w]));
  return [...bySlot.values()];
}

/** The value of a slot after write `n` put it there. */
export function workerValue(seed: number, worker: number, slot: number, n: number): Buffer {
  const random = seededRandom(seed).stream(`value ${worker} ${slot} ${n}`);
  const choice = random.below(40);
  const most = choice === 0 ? valueBytesMax : choice < 8 ? 8192 : 300;
  if (choice === 39) return Buffer.alloc(0);
  const length = headerBytes + random.below(most - headerBytes + 1);
  const value = Buffer.allocUnsafe(length);
  let word = (random.u32() ^ Math.imul(n, 0x9e3779b1)) | 1;
  for (let at = headerBytes; at < length; at++) {
    if ((at & 3) === 0) word = next(word);
    value[at] = word >>> ((at & 3) * 8);
  }
  value.writeUInt32LE(n, 0);
  value.writeUInt32LE(length, 4);
  return value;
}

function next(word: number): number {
  const a = word ^ (word << 13);
  const b = a ^ (a >>> 17);
  return b ^ (b << 5);
}

/**
 * Which write made this value; -1 when none did. An empty one does not say which, so it is
 * numbered by `emptyN`: any such write gives the same bytes.
 */
export const emptyN = 0xffff_ffff;

export function writeOf(seed: number, worker: number, slot: number, value: Buffer): number {
  if (value.length === 0) return emptyN;
  if (value.length < headerBytes) return -1;
  const n = value.readUInt32LE(0);
  return value.equals(workerValue(seed, worker, slot, n)) ? n : -1;
}

/** The contents of a worker's slots: numbers of writes, 0 for absent. */
export type WorkerState = readonly number[];

/** The last observed contents of all workers' slots. */
export class FolderModel {
  readonly #seed: number;
  #states: WorkerState[] = Array.from({ length: workers }, () =>
    new Array<number>(slots).fill(absent),
  );

  constructor(seed: number) {
    this.#seed = seed;
  }

  /**
   * Judges what was found after a round in which `reported` writes of each worker were
   * acknowledged, and goes on from it. Throws a RangeError that says what no history explains.
   * `hasRefusals`: a full disk refused writes, so of those in flight any may have taken effect.
   */
  judge(
    found: readonly WorkerState[],
    round: number,
    reported: readonly number[],
    hasRefusals = false,
  ): void {
    for (let worker = 0; worker < workers; worker++) {
      const after = must(found[worker], 'all workers were read');
      const sure = must(reported[worker], 'all workers are counted');
      const before = [...must(this.#states[worker], 'all workers have a state')];
      const first = round * roundStride + 1;
      const back = hasRefusals ? Math.min(sure, depth) : 0;
      for (let i = 0; i < sure - back; i++) this.#apply(before, worker, first + i);
      const isExplained = lastWrites(hasRefusals, back).some((set) => {
        const state = [...before];
        for (const i of set) this.#apply(state, worker, first + sure + i);
        return state.every((n, slot) => n === after[slot]);
      });
      if (isExplained) continue;
      throw new RangeError(
        `seed ${this.#seed}, round ${round}: ` +
          `worker ${worker} has ${after.join(' ')}, which is not ` +
          `what ${sure} to ${sure + depth} of its writes leave`,
      );
    }
    this.#states = found.map((state) => [...state]);
  }

  #apply(state: number[], worker: number, n: number): void {
    for (const write of workerWrite(this.#seed, worker, n)) {
      const isEmpty =
        write.n !== absent && workerValue(this.#seed, worker, write.slot, n).length === 0;
      state[write.slot] = isEmpty ? emptyN : write.n;
    }
  }
}

/**
 * The orders in which the last `back` acknowledged writes (negative numbers) and those in flight
 * may have taken effect. After a refusal, any later ones may have been accepted before the writer
 * made the refused one again, and those after it.
 */
function lastWrites(hasRefusals: boolean, back: number): number[][] {
  const all = Array.from({ length: back + depth }, (_, i) => i - back);
  const inOrder = Array.from({ length: depth + 1 }, (_, count) => all.slice(0, back + count));
  if (!hasRefusals) return inOrder;
  const sets = Array.from({ length: 2 ** depth }, (_, set) => {
    return all.filter((i) => i >= 0 && (set >> i) & 1);
  });
  return inOrder.flatMap((order) =>
    Array.from({ length: order.length + 1 }, (_, after) => order.length - after).flatMap((at) => {
      return sets.map((early) => [...order.slice(0, at), ...early, ...order.slice(at)]);
    }),
  );
}
