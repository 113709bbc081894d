/** Keeps the first results of a rehearsal, so that the pass need not compute them again. */
import { MiB } from '../../runtime/base/index.ts';
import { recordIn, type StoredRecord, versionOfRecord } from './layout.ts';

const bytesMax = 64 * MiB;
/** The memory of an entry of the map beside its strings. */
const entryBytes = 100;

export class RehearsedResults {
  /** Strings, because a short Buffer would keep its whole pool alive. */
  readonly #values = new Map<string, string>();
  #bytes = 0;

  /** Takes a migrated record that has passed its schema. */
  add(old: Buffer, { key, value }: StoredRecord): void {
    if (this.#bytes >= bytesMax) return;
    const name = versionedKey(key, old);
    if (this.#values.has(name)) return;
    this.#values.set(name, value.toString('latin1'));
    this.#bytes += name.length + value.length + entryBytes;
  }

  /** Undefined unless the rehearsal has migrated this very version of the record. */
  get(key: Buffer, old: Buffer): StoredRecord | undefined {
    const text = this.#values.get(versionedKey(key, old));
    if (text === undefined) return undefined;
    const value = Buffer.from(text, 'latin1');
    return { key, value, record: recordIn(value, key) };
  }
}

function versionedKey(key: Buffer, value: Buffer): string {
  return versionOfRecord(value) + key.toString('latin1');
}
