/**
 * Operations that wait for one atomic batch: where each lies in memory and its version, and the
 * order of their keys.
 *
 * Sorting compares numbers, not keys: four bytes of the key, taken after the group's common prefix,
 * times 2^20, plus the operation's number. Numbers are sorted without a comparison function in
 * native code. Many keys whose four bytes are equal, as those of one sublevel, are sorted in that
 * way again; only the rest are compared whole. Operations on one key end up next to each other,
 * oldest first.
 */
import { assert } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { operationHeaderBytes, operationKeyBytes } from '../records/command.ts';

const numberRange = 2 ** 20;
const groupMax = limits.applyOperationsMax + limits.batchOperationsMax;
assert(groupMax < numberRange, 'operation numbers of a batch fit 20 bits');

/** Bounds the work for keys whose prefixes are nested deeply. */
const passesMax = 4;
/** Runs with fewer keys than this are sorted by comparing whole keys. */
const numberedMin = 8;

/** Small, because a node has two for each of its groups. */
const firstOperations = 64;

export class OperationGroup {
  memory: Uint8Array = new Uint8Array(0);
  size = 0;
  /** Total bytes of the commands. */
  bytes = 0;
  offsets = new Int32Array(firstOperations);
  versions = new Float64Array(firstOperations);
  /** After `sort`: operation numbers in the order of their keys. */
  order = new Int32Array(firstOperations);
  #numbers = new Float64Array(firstOperations);

  add(offset: number, version: number): void {
    if (this.size === this.offsets.length) this.#grow();
    this.offsets[this.size] = offset;
    this.versions[this.size] = version;
    this.size++;
  }

  clear(): void {
    this.size = 0;
    this.bytes = 0;
    this.memory = nothing;
  }

  sort(): void {
    for (let i = 0; i < this.size; i++) this.order[i] = i;
    this.#sortByNumbers(0, this.size, passesMax);
  }

  /**
   * End of the run in `order` that has the same key as the operation at `at`. Keys whose four sort
   * bytes differ are not compared: that would cost two cache misses per operation.
   */
  endOfKey(at: number): number {
    const prefix = Math.floor((this.#numbers[at] as number) / numberRange);
    let end = at + 1;
    while (
      end < this.size &&
      Math.floor((this.#numbers[end] as number) / numberRange) === prefix &&
      this.#compareKeys(this.order[at], this.order[end]) === 0
    ) {
      end++;
    }
    return end;
  }

  #sortByNumbers(from: number, to: number, passes: number): void {
    const [numbers, order] = [this.#numbers, this.order];
    const common = this.#commonPrefix(from, to);
    for (let at = from; at < to; at++) {
      const i = order[at] as number;
      numbers[at] = this.#fourBytes(this.offsets[i] as number, common) * numberRange + i;
    }
    numbers.subarray(from, to).sort();
    let first = from;
    let prefix = -1;
    for (let at = from; at < to; at++) {
      const number = numbers[at] as number;
      const high = Math.floor(number / numberRange);
      order[at] = number - high * numberRange;
      if (high === prefix) continue;
      this.#sortAlike(first, at, passes - 1);
      first = at;
      prefix = high;
    }
    // If this pass separated no keys, another pass would not either.
    this.#sortAlike(first, to, first === from ? 0 : passes - 1);
  }

  /** Sorts a run of `order` whose four sort bytes are equal; most runs hold one operation. */
  #sortAlike(from: number, to: number, passes: number): void {
    if (to - from < 2) return;
    if (passes > 0 && to - from >= numberedMin) this.#sortByNumbers(from, to, passes);
    else this.order.subarray(from, to).sort((a, b) => this.#compareKeys(a, b) || a - b);
  }

  #compareKeys(a: number | undefined, b: number | undefined): number {
    const memory = this.memory;
    const offsetA = this.offsets[a as number] as number;
    const offsetB = this.offsets[b as number] as number;
    const lengthA = operationKeyBytes(memory, offsetA);
    const lengthB = operationKeyBytes(memory, offsetB);
    const keyA = offsetA + operationHeaderBytes;
    const keyB = offsetB + operationHeaderBytes;
    const length = Math.min(lengthA, lengthB);
    for (let i = 0; i < length; i++) {
      const difference = (memory[keyA + i] as number) - (memory[keyB + i] as number);
      if (difference !== 0) return difference;
    }
    return lengthA - lengthB;
  }

  #commonPrefix(from: number, to: number): number {
    if (from === to) return 0;
    const memory = this.memory;
    const first = this.offsets[this.order[from] as number] as number;
    const firstKey = first + operationHeaderBytes;
    let common = operationKeyBytes(memory, first);
    for (let at = from + 1; at < to && common > 0; at++) {
      const offset = this.offsets[this.order[at] as number] as number;
      const key = offset + operationHeaderBytes;
      const length = Math.min(common, operationKeyBytes(memory, offset));
      let same = 0;
      while (same < length && memory[key + same] === memory[firstKey + same]) same++;
      common = same;
    }
    return common;
  }

  /** Four bytes of a key as a number, zeros where the key is shorter. */
  #fourBytes(offset: number, from: number): number {
    const memory = this.memory;
    const length = operationKeyBytes(memory, offset);
    const key = offset + operationHeaderBytes;
    let value = 0;
    for (let i = from; i < from + 4; i++) {
      value = value * 256 + (i < length ? (memory[key + i] as number) : 0);
    }
    return value;
  }

  #grow(): void {
    const length = Math.min(this.offsets.length * 2, groupMax);
    assert(length > this.offsets.length, 'a batch has a bounded number of operations');
    this.offsets = grown(this.offsets, new Int32Array(length));
    this.versions = grown(this.versions, new Float64Array(length));
    this.order = new Int32Array(length);
    this.#numbers = new Float64Array(length);
  }
}

const nothing = new Uint8Array(0);

export function grown<A extends Int32Array | Float64Array>(source: A, target: A): A {
  target.set(source);
  return target;
}
