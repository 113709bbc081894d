/**
 * The lost large values and ranges that a backup has left out. The backup has them under
 * `omissionsKey` as JSON, with keys in hexadecimal, so that its restore can name them:
 *
 *   {"keys":["6b31"],"moreKeys":0,"ranges":[{"from":"61","to":"62"}]}
 *
 * `to` is the first key after a range, or null for no end.
 *
 * A backup of a backup inherits the record. A restored store has a loss in its lineage instead.
 */
import type { TransactionOperation } from '../../protocols/transaction/index.ts';
import {
  beginningOf,
  compareKeys,
  intervalFrom,
  type KeyInterval,
  printableText,
} from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import {
  type HexRange,
  intervalOfHex,
  isReserved,
  localKeysStart,
} from '../../storage/state/index.ts';
import type { PublicStore } from '../contract/index.ts';

const omissionsKey: Uint8Array = Buffer.concat([localKeysStart, Buffer.from('omissions')]);

/** Further keys are only counted, and further ranges extend the last one. */
const recordedMax = 1_000;
/** Keys or ranges that a sentence names. */
const namedMax = 20;

interface OmissionsRecord {
  readonly keys: readonly string[];
  readonly moreKeys: number;
  readonly ranges: readonly HexRange[];
}

export class Omissions {
  #keys: Uint8Array[] = [];
  #moreKeys = 0;
  #ranges: KeyInterval[] = [];

  static async read(store: Pick<PublicStore, 'get'>, snapshot?: number): Promise<Omissions> {
    const omissions = new Omissions();
    const value = await store.get(omissionsKey, snapshot);
    if (value === undefined) return omissions;
    const { keys, moreKeys, ranges } = JSON.parse(value.toString()) as OmissionsRecord;
    omissions.#keys = keys.map((key) => Buffer.from(key, 'hex'));
    omissions.#moreKeys = moreKeys;
    omissions.#ranges = ranges.map(intervalOfHex);
    return omissions;
  }

  addKey(key: Uint8Array): void {
    if (this.#keys.length === recordedMax) this.#moreKeys++;
    else this.#keys.push(Uint8Array.from(beginningOf(key, limits.lostKeyBytesMax)));
  }

  addRange(range: KeyInterval): void {
    const sorted = [...this.#ranges, range].sort((a, b) => compareKeys(a.from, b.from));
    this.#ranges = [];
    for (const { from, to } of sorted) {
      const end = this.#ranges.at(-1)?.to;
      if (end === null || (end && to && compareKeys(to, end) <= 0)) continue;
      const joins = (end && compareKeys(from, end) <= 0) || this.#ranges.length === recordedMax;
      const joined = joins ? this.#ranges.pop() : undefined;
      this.#ranges.push({ from: joined?.from ?? from, to });
    }
  }

  /** Whether an absent key may be lost rather than deleted. A counted key can be any key. */
  mayInclude(key: Uint8Array): boolean {
    const recorded = beginningOf(key, limits.lostKeyBytesMax);
    return (
      this.#moreKeys > 0 ||
      this.#keys.some((lost) => compareKeys(lost, recorded) === 0) ||
      this.#ranges.some((range) => intervalFrom(range, key, false) !== null)
    );
  }

  get isEmpty(): boolean {
    return this.#keys.length + this.#ranges.length === 0;
  }

  /** Replaces the record of an earlier backup. */
  get write(): TransactionOperation {
    const key = omissionsKey;
    if (this.isEmpty) return { type: 'del', key };
    const record: OmissionsRecord = {
      keys: this.#keys.map((lost) => lost.toHex()),
      moreKeys: this.#moreKeys,
      ranges: this.#ranges.map(({ from, to }) => ({ from: from.toHex(), to: to?.toHex() ?? null })),
    };
    return { type: 'put', key, value: Buffer.from(JSON.stringify(record)) };
  }

  /** Sentences for the report of a restore or an export. */
  get findings(): string[] {
    // The text of the first range that reaches the reserved keys covers all later ranges.
    const last = this.#ranges.findIndex(({ to }) => to === null || isReserved(to));
    const ranges = last === -1 ? this.#ranges : this.#ranges.slice(0, last + 1);
    const ofShards = ' If that store had shards, only the keys of the damaged ones are missing.';
    const lists = [
      ['large values', this.#keys.map(keyText), this.#moreKeys, ''],
      ['keys', ranges.map(lostRangeText), 0, ofShards],
    ] as const;
    return lists.flatMap(([what, names, unnamed, note]) => {
      if (names.length === 0) return [];
      const more = unnamed + Math.max(0, names.length - namedMax);
      const list = names.slice(0, namedMax).join(', ') + (more === 0 ? '' : ` and ${more} more`);
      return `The backup lacks ${what} that its store had lost: ${list}.${note}`;
    });
  }
}

export function lostRangeText({ from, to }: KeyInterval): string {
  if (isReserved(from)) return 'among the records of sagas and leases';
  if (to === null || isReserved(to))
    return `from ${keyText(from)} to the end, with sagas and leases`;
  // The key after another ends with a zero byte.
  return `from ${keyText(from)} to ${keyText(to.at(-1) === 0 ? to.subarray(0, -1) : to)}`;
}

export function keyText(key: Uint8Array): string {
  return `"${printableText(key)}"`;
}
