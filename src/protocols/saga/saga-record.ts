/** The durable record of a saga, as JSON: everything that another process needs to resume it. */
import { bufferOf, checkLosslessJson, invalid, KiB, must } from '../../runtime/base/index.ts';
import {
  hasFields,
  isBetween,
  isCount,
  isJsonOf,
  isListOf,
  isText,
} from '../../runtime/codec/index.ts';
import { limits } from '../../runtime/config/index.ts';

export type Direction = 'running' | 'compensating';

/** The durable part of an error that a function threw; its message is in `error`. */
export interface ThrownError {
  readonly name: string;
  readonly code?: string | number;
  /** Offset of the message within `error`, after the name of the step. */
  readonly messageAt?: number;
}

export type SagaState =
  | {
      readonly kind: Direction;
      /** Index of the step whose function is being called, or was when the process exited. */
      readonly step: number;
      /** Failed calls of the function. */
      readonly failures: number;
      /** Consecutive calls during which the process exited. */
      readonly lost: number;
    }
  | {
      readonly kind: 'parked';
      readonly direction: Direction;
      readonly step: number;
      readonly error: string;
      readonly thrown?: ThrownError | undefined;
    }
  | { readonly kind: 'completed' | 'compensated' };

/**
 * Records that a step took effect. `done`: the transaction of `run` committed. `returned`: `run`
 * returned without beginning a transaction. `undone`: the transaction of `compensate` committed.
 */
export interface Effect {
  readonly kind: 'done' | 'returned' | 'undone';
  /** The result of that transaction. */
  readonly result?: unknown;
}

export interface SagaRecord {
  readonly id: string;
  readonly name: string;
  readonly input: unknown;
  /** Names of the steps that were registered when the saga began. */
  readonly steps: readonly string[];
  readonly state: SagaState;
  /** The failure that made the saga compensate. */
  readonly error: string | null;
  /** Absent if no function threw, and in old records. */
  readonly thrown?: ThrownError | undefined;
  /** Set when the pivot has or may have taken effect. Old records lack it. */
  readonly isPastPivot?: boolean;
  /** Results by step name. */
  readonly results: Readonly<Record<string, unknown>>;
  readonly effects: Readonly<Record<string, Effect>>;
  /** The step that has failed after a write through the database, which may have taken effect. */
  readonly unsureStep?: string | undefined;
  /** Fencing token: grows with every change of state. Writes with an old token are refused. */
  readonly turn: number;
  /** The process that runs the saga; `beats` counts that process's heartbeats. */
  readonly runner: string;
  readonly beats: number;
  /** Start time in milliseconds since 1970, by the clock of the process that began the saga. */
  readonly begunMs: number;
}

/** Runner of a resumed or released saga: no call is under way, and any process may claim it. */
export const noRunner = '';

export function newRecord(
  own: Pick<SagaRecord, 'id' | 'name' | 'input' | 'steps' | 'runner' | 'begunMs'>,
): SagaRecord {
  const state = { kind: 'running', step: 0, failures: 0, lost: 0 } as const;
  return { ...own, state, error: null, results: {}, effects: {}, turn: 1, beats: 0 };
}

/** Space reserved in a record for bookkeeping: error messages and counters. */
const notesBytesMax = 16 * KiB;

/**
 * Throws THEMIS_CONFIG_INVALID if the record is too large. A change of `notes`, which adds no input
 * or results, may use the reserved space, so that a full saga can still compensate.
 */
export function encodeRecord(record: SagaRecord, change: 'data' | 'notes'): Buffer {
  const bytes = Buffer.from(JSON.stringify(record));
  const notesBytes = change === 'notes' ? notesBytesMax : 0;
  if (bytes.length <= limits.sagaBytesMax + notesBytes) return bytes;
  throw invalid(
    `Saga ${record.id} has more than ${limits.sagaBytesMax} bytes of input and results; store ` +
      'large values under keys of their own, and pass the keys.',
  );
}

/** Checks the fields that a process reads of every saga, also of one that it does not run. */
export const isSagaRecord = isJsonOf(
  hasFields({
    id: isText,
    name: isText,
    steps: isListOf(isText),
    state: hasFields({ kind: isText, step: (step = 0) => isCount(step) }),
    turn: isCount,
    runner: isText,
    beats: isCount,
    begunMs: isBetween(0, 8.64e15),
  }),
);

export const unreadableText = 'its record is not that of a saga; delete it with db.sagas.delete';

export function decodeRecord(bytes: Uint8Array): SagaRecord {
  const record: SagaRecord | null = JSON.parse(bufferOf(bytes).toString());
  return must(record, 'the record of a saga');
}

/** The value after a JSON round trip. Throws THEMIS_CONFIG_INVALID if JSON cannot keep it. */
export function jsonOf(what: string, value: unknown): unknown {
  if (value === undefined) return undefined;
  let text: string | undefined;
  try {
    text = JSON.stringify(value);
  } catch (error) {
    throw invalid(`${what} cannot be written as JSON (${error}); convert it, or leave it out.`);
  }
  if (text === undefined) return undefined;
  checkLosslessJson(`${what} is stored as JSON, which`, value);
  return JSON.parse(text);
}

/** Keys of the records. A saga's two keys share a hash tag, so they are in the same shard. */
export const openPrefix = 'open/';
export const openKey = (id: string): string => `${openPrefix}{${id}}`;
export const endedKey = (id: string): string => `ended/{${id}}`;
