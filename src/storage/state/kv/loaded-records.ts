/** Packs entries for `StoreTables.load`, which fills in the checksums of their records. */
import { viewOf, writeU64 } from '../../../runtime/base/index.ts';
import { toStoredKey } from '../records/state-key.ts';
import { currentHeaderBytes, kindOf, writeVersion } from '../records/state-record.ts';
import { expiryBytes } from '../records/stored-value.ts';
import { PackedEntries } from './packed-entries.ts';

export class LoadedRecords {
  readonly packed = new PackedEntries();
  readonly #header = new Uint8Array(currentHeaderBytes);
  readonly #expiringHeader = new Uint8Array(currentHeaderBytes + expiryBytes);
  readonly #expiringView = viewOf(this.#expiringHeader);

  /** All records get this version. */
  constructor(version: number) {
    writeVersion(this.#header, 0, version, kindOf(false));
    writeVersion(this.#expiringHeader, 0, version, kindOf(false, Number.POSITIVE_INFINITY));
  }

  put(key: Uint8Array, value: Uint8Array, expiresMs?: number): void {
    if (expiresMs !== undefined) writeU64(this.#expiringView, currentHeaderBytes, expiresMs);
    const header = expiresMs === undefined ? this.#header : this.#expiringHeader;
    this.packed.putJoined(toStoredKey(key), header, value);
  }

  delete(key: Uint8Array): void {
    this.packed.delete(toStoredKey(key));
  }
}
