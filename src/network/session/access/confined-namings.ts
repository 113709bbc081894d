/**
 * Lets a confined client name each large value in one write only. A shard deletes the fragments of
 * a value with its key, so a second reference would be left without them.
 *
 * The leaders of several shards must agree on that write, so a record decides, in transactions:
 *
 *   key    reserved prefix | "naming/" | number of the value
 *   value  attempts | " " | the write: its shard, session and sequence number
 *
 * A session logs each of its numbers once, so the same write may be repeated at any leader.
 *
 * Invariants:
 * - `attempts` counts at least the attempts that may be in a log. Another write, such as the retry
 *   after a split, can take the value only while that count is 0.
 * - Only a new value gets a record, and a missing record denies. So the record may expire.
 */
import { type Attempt, defaultBudget } from '../../../protocols/transaction/index.ts';
import {
  errorCodes,
  harmless,
  isThemisError,
  type ThemisError,
} from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { Clock } from '../../../runtime/io/index.ts';
import { blobOf, localKeysStart } from '../../../storage/state/index.ts';
import type { PublicStore } from '../../../store/contract/index.ts';

export interface ValueNamingsDeps {
  readonly clock: Clock;
  /** The whole cluster. Throws while the node is not serving. */
  readonly store: () => Pick<PublicStore, 'write' | 'transactions'>;
}

interface Naming {
  readonly attempts: number;
  readonly write: string;
}

const recordsStart = Buffer.concat([localKeysStart, Buffer.from('naming/')]);
/** Outlasts the fragments of a value that no write names. Each use renews it. */
const recordMs = 6 * limits.unnamedValueMs;
const unnamed: Naming = { attempts: 0, write: '' };

export class ValueNamings {
  readonly #deps: ValueNamingsDeps;

  constructor(deps: ValueNamingsDeps) {
    this.#deps = deps;
  }

  /** Call it once, for the first part of a value. */
  create(manifest: Uint8Array): Promise<void> {
    return this.#deps.store().write([this.#putOf(keyOf(manifest), unnamed)]);
  }

  /** Call it before each further part. False if a write may have named the value. */
  renew(manifest: Uint8Array): Promise<boolean> {
    return this.#update([manifest], ({ attempts }) => (attempts === 0 ? unnamed : null));
  }

  /**
   * Counts an attempt of this write. False if a value is listed twice, or has another write. A
   * commit gives null: it could be logged twice, so it is repeated only after a failure.
   */
  async take(manifests: readonly Uint8Array[], write: string | null): Promise<boolean> {
    if (new Set(manifests.map(blobOf)).size < manifests.length) return false;
    return this.#update(manifests, (known) => {
      const isFree = known.attempts === 0 || known.write === write;
      return isFree ? { attempts: known.attempts + 1, write: write ?? 'commit' } : null;
    });
  }

  /** Reverses `take` if the error proves that the attempt is in no log. Never rejects. */
  async failed(manifests: readonly Uint8Array[], error: unknown): Promise<void> {
    if (!isThemisError(error) || !isUnlogged(error)) return;
    const updated = this.#update(manifests, (known) => {
      return { ...known, attempts: known.attempts - 1 };
    });
    await updated.catch(harmless('the same write can still be repeated'));
  }

  /** Changes all records, or none if one is missing or `next` returns null. */
  async #update(
    manifests: readonly Uint8Array[],
    next: (known: Naming) => Naming | null,
  ): Promise<boolean> {
    const keys = manifests.map(keyOf);
    let isUpdated = false;
    const run = async (attempt: Attempt): Promise<void> => {
      const records = await attempt.getMany(keys);
      const puts = keys.flatMap((key, at) => {
        const naming = records[at] && next(decode(records[at]));
        return naming ? [this.#putOf(key, naming)] : [];
      });
      isUpdated = puts.length === keys.length;
      if (isUpdated) attempt.write(puts);
    };
    const commit = (attempt: Attempt) => attempt.commit(attempt.operations);
    await this.#deps.store().transactions.run({ run, commit }, defaultBudget);
    return isUpdated;
  }

  #putOf(key: Uint8Array, { attempts, write }: Naming) {
    const expiresMs = Math.floor(this.#deps.clock.wallMs()) + recordMs;
    return { type: 'put', key, value: Buffer.from(`${attempts} ${write}`), expiresMs } as const;
  }
}

/** An expired session is refused before a proposal, although its earlier writes are in doubt. */
function isUnlogged({ code }: ThemisError): boolean {
  return code === 'THEMIS_SESSION_EXPIRED' || errorCodes[code].outcome !== 'unknown';
}

/** The parts of a value have different manifests, but one number. */
function keyOf(manifest: Uint8Array): Uint8Array {
  return Buffer.concat([recordsStart, Buffer.from(String(blobOf(manifest)))]);
}

function decode(record: Buffer): Naming {
  const [attempts, write = ''] = record.toString().split(' ');
  return { attempts: Number(attempts), write };
}
