/**
 * Translates between the keys of a database with the option `sublevel` and those of its store.
 *
 *   key of the database   stored key
 *   a user's key          prefix | key
 *   a saga's record       prefix | the reserved key, which sorts after all keys of the user
 *   a lease's key         the reserved key of the lease `prefix | name`, where its arbiter reads it
 */
import { fenceKeyOf, isLeaseKey, leaseNameOf, recordKeyOf } from '../../protocols/leases/index.ts';
import { assert, type KeyRange, sublevelBounds } from '../../runtime/base/index.ts';
import {
  BlobReference,
  type EntryVisitor,
  type FormedEntry,
  filtered,
  type ImmediateReads,
  nextIn,
  type QueryCondition,
  readBy,
  type StampedJoin,
  type StateQuery,
  type StoreCursor,
  skipOf,
} from '../../storage/state/index.ts';
import { checkKey } from '../../store/writes/index.ts';
import { joinedBytes } from '../level/index.ts';

interface HasKey {
  readonly key: Uint8Array;
}

export class SublevelKeys {
  /** ASCII, so its length is also that of its bytes. */
  readonly prefix: string;
  readonly #bytes: Buffer;
  readonly #end: Buffer;
  /** A store recognizes joins and conditions by their identity. */
  readonly #joins = new WeakMap<StampedJoin, StampedJoin>();
  readonly #conditions = new WeakMap<QueryCondition, QueryCondition>();

  constructor(sublevel: string) {
    const { prefix, end } = sublevelBounds(sublevel);
    this.prefix = prefix;
    this.#bytes = Buffer.from(prefix);
    this.#end = Buffer.from(end);
  }

  /** Always new bytes. Of the keys of a lease, transactions read only the fence. */
  readonly stored = (key: Uint8Array): Buffer =>
    isLeaseKey(key) ? fenceKeyOf(this.prefix + leaseNameOf(key)) : this.bound(key);

  /** The stored form of a range's bound, which never leaves the sublevel. */
  bound(key: Uint8Array): Buffer {
    return joinedBytes(this.#bytes, key);
  }

  /** Throws THEMIS_KEY_TOO_LARGE: the prefix counts toward the limit. */
  written(key: Uint8Array): Buffer {
    const stored = this.stored(key);
    checkKey(stored);
    return stored;
  }

  /** Throws as `written`. */
  operations<T extends HasKey>(operations: readonly T[]): T[] {
    return operations.map((one) => ({ ...one, key: this.written(one.key) }));
  }

  unprefixed<T extends HasKey>(stored: readonly T[]): T[] {
    return stored.map((one) => ({ ...one, key: one.key.subarray(this.prefix.length) }));
  }

  range(range: KeyRange): KeyRange {
    const { gte, gt, lte, lt, ...others } = range;
    const low = gte === undefined && gt !== undefined ? { gt: this.bound(gt) } : null;
    const high = lte === undefined ? null : { lte: this.bound(lte) };
    return {
      ...others,
      ...(low ?? { gte: gte === undefined ? this.#bytes : this.bound(gte) }),
      ...(high ?? { lt: lt === undefined ? this.#end : this.bound(lt) }),
    };
  }

  /** Takes a cursor over `range(...)`. */
  cursor(stored: StoreCursor): StoreCursor {
    const { length } = this.prefix;
    const unprefix = (entry: FormedEntry): void => {
      const [key] = entry;
      entry[0] = typeof key === 'string' ? key.slice(length) : key.subarray(length);
    };
    const unprefixAll = <Entry extends FormedEntry>(entries: Entry[]): Entry[] => {
      entries.forEach(unprefix);
      return entries;
    };
    const immediateOf = (reads: ImmediateReads): ImmediateReads => ({
      get isDone() {
        return reads.isDone;
      },
      get mustPause() {
        return reads.mustPause;
      },
      pause: () => reads.pause(),
      readNow: (form, count, prefixBytes) => {
        const entries = reads.readNow(form, count, length + prefixBytes);
        for (const entry of entries ?? []) if (entry[1] instanceof BlobReference) unprefix(entry);
        return entries;
      },
    });
    const first = stored.immediate;
    const immediate = first && immediateOf(first);
    const cursor: StoreCursor = {
      get immediate() {
        const reads = stored.immediate;
        return reads === first ? immediate : reads && immediateOf(reads);
      },
      nextv: (count) => stored.nextv(count).then(unprefixAll),
      nextIn: (form, count) => nextIn(stored, form, count).then(unprefixAll),
      skip: () => skipOf(stored),
      seek: (target) => stored.seek(this.bound(target)),
      close: () => stored.close(),
    };
    const { onClose } = stored;
    if (onClose === undefined) return cursor;
    cursor.onClose = onClose;
    const closed = () => cursor.onClose?.();
    stored.onClose = closed;
    return cursor;
  }

  /** Takes a cursor over the records of all leases, whose hash tags mix those of sublevels. */
  leaseCursor(stored: StoreCursor): StoreCursor {
    const own = filtered(stored, ([key]) => leaseNameOf(key).startsWith(this.prefix));
    return readBy(own, async (count) => {
      const entries = await own.nextv(count);
      return entries.map(([key, value]) => [recordKeyOf(this.leaseName(leaseNameOf(key))), value]);
    });
  }

  leaseName(stored: string): string {
    assert(stored.startsWith(this.prefix), 'the lease is one of this sublevel');
    return stored.slice(this.prefix.length);
  }

  query({ gte, lt, join, condition, ...others }: StateQuery): StateQuery {
    if (join !== undefined && !this.#joins.has(join)) {
      this.#joins.set(join, { ...join, prefix: this.bound(join.prefix) });
    }
    if (condition !== undefined && !this.#conditions.has(condition)) {
      this.#conditions.set(condition, { ...condition, key: this.stored(condition.key) });
    }
    return {
      ...others,
      gte: this.bound(gte),
      lt: this.bound(lt),
      join: join && this.#joins.get(join),
      condition: condition && this.#conditions.get(condition),
    };
  }

  visitor(visitor: EntryVisitor): EntryVisitor {
    const { length } = this.prefix;
    return { visit: (answer, entry, outer = 0) => visitor.visit(answer, entry, outer + length) };
  }
}
