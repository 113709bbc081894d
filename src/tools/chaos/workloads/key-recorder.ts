/** Records writes and reads of keys as the events that `findWrongKeys` judges. */
import { crc32 } from 'node:zlib';
import { codeOf, durationMs, instantMs } from '../../../runtime/base/index.ts';
import { machineMs } from '../../../runtime/io/index.ts';
import type { Lifetime } from '../../../store/writes/index.ts';
import {
  isAbort,
  type KeyChange,
  type KeyEvent,
  type KeyExpiry,
  type KeySighting,
  type KeysRead,
} from '../../checker/index.ts';

/** Begins a run of a callback. The result records the run's changes, before their commit. */
type BeginExecution = () => (changes: readonly KeyChange[]) => void;

const shownCharactersMax = 24;
/** Beside the errors of `isAbort`, these promise that nothing was written. */
const refusals: readonly unknown[] = ['THEMIS_FENCED', 'THEMIS_UNIQUE_CONFLICT'];

export class KeyRecorder {
  readonly #writer: string;
  readonly #record: (event: KeyEvent) => void;
  #writes = 0;

  /** `writer` is unique among the recorders of one history. */
  constructor(writer: string, record: (event: KeyEvent) => void) {
    this.#writer = writer;
    this.#record = record;
  }

  write<T>(changes: readonly KeyChange[], call: () => Promise<T>): Promise<T> {
    return this.inRuns((beginRun) => {
      beginRun()(changes);
      return call();
    });
  }

  /** For a call whose callback may run again. Only its last run may take effect. */
  async inRuns<T>(call: (beginRun: BeginExecution) => Promise<T>): Promise<T> {
    const startMs = machineMs();
    let newest: string | null = null;
    const end = (kind: 'done' | 'refused'): void => {
      if (newest !== null) this.#record({ kind, id: newest, endMs: machineMs() });
    };
    try {
      const result = await call(() => {
        end('refused');
        const id = `${this.#writer}.${this.#writes++}`;
        newest = id;
        return (changes) => this.#record({ kind: 'write', id, startMs, changes });
      });
      end('done');
      return result;
    } catch (error) {
      if (isAbort(error) || refusals.includes(codeOf(error))) end('refused');
      throw error;
    }
  }

  async read(call: string, read: () => Promise<readonly KeySighting[]>): Promise<void> {
    this.#record(await timedRead(call, read));
  }
}

export async function timedRead(
  call: string,
  read: () => Promise<readonly KeySighting[]>,
): Promise<KeysRead> {
  const startMs = machineMs();
  const found = await read();
  return { kind: 'read', call, startMs, endMs: machineMs(), found };
}

/** A history keeps only the start, the length and a checksum of a long value. */
export function shortened(value: string | undefined): string | null {
  if (value === undefined || value.length <= shownCharactersMax) return value ?? null;
  return `${value.slice(0, shownCharactersMax)}… ${value.length} ${crc32(value).toString(16)}`;
}

/** An undefined value deletes the key. */
export function keyChange(key: string, value?: string, lifetime: Lifetime = {}): KeyChange {
  return [key, shortened(value), expiryFrom(lifetime)];
}

/** The entries that a read has found, and the absence of the other keys. */
export function sightings(
  keys: readonly string[],
  found: ReadonlyMap<string, string>,
): KeySighting[] {
  return Array.from(new Set([...keys, ...found.keys()]), (key) => [key, shortened(found.get(key))]);
}

function expiryFrom({ ttlMs, expiresMs }: Lifetime): KeyExpiry {
  if (expiresMs !== undefined) return { kind: 'at', expiresMs: instantMs(expiresMs) };
  return ttlMs === undefined ? { kind: 'never' } : { kind: 'after', ttlMs: durationMs(ttlMs) };
}
