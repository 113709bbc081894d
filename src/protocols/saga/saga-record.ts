/**
 * The durable record of a saga, as JSON in the store: all that another process needs to continue
 * it.
 */
import { bufferOf, KiB, must } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import { invalid } from './definition.js';

export type Direction = 'running' | 'compensating';

/** The durable part of an error that a function threw; its message is in `error`. */
export interface ThrownError {
  readonly name: string;
  readonly code?: string | number;
  /** Where its message begins in `error`, behind the name of the step. */
  readonly messageAt?: number;
}

export type SagaState =
  | {
      readonly kind: Direction;
      /** Position of the step whose function is called, or was when the process ended. */
      readonly step: number;
      /** Failed calls of the function. */
      readonly failures: number;
      /** Consecutive calls that were lost with their process. */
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

/** The effect of a step's transactions: that of `run`, then that of `compensate`. */
export interface Effect {
  readonly kind: 'done' | 'undone';
  /** Of the last one. */
  readonly result?: unknown;
}

export interface SagaRecord {
  readonly id: string;
  readonly name: string;
  readonly input: unknown;
  /** Names of the steps when it began. */
  readonly steps: readonly string[];
  readonly state: SagaState;
  /** Why it began to compensate. */
  readonly error: string | null;
  /** Absent if no function threw, and in records of earlier releases. */
  readonly thrown?: ThrownError | undefined;
  /** Set when the pivot has or may have taken effect. Earlier releases did not set it. */
  readonly isPastPivot?: boolean;
  /** By the names of the steps. */
  readonly results: Readonly<Record<string, unknown>>;
  readonly effects: Readonly<Record<string, Effect>>;
  /**
   * Fencing token: grows with every change of the state, and writes with an old one are refused.
   */
  readonly turn: number;
  /** The process that runs it; `beats` counts that process's heartbeats. */
  readonly runner: string;
  readonly beats: number;
  /** In milliseconds since 1970, by the clock of the process that began it. */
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

/** Room reserved for a saga's own notes: why a step failed, and counters. */
const notesBytesMax = 16 * KiB;

/**
 * Throws THEMIS_CONFIG_INVALID when it has grown too long. A saga that users have filled can still
 * compensate: `notes` are changes without input or results.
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

export function decodeRecord(bytes: Uint8Array): SagaRecord {
  const record: SagaRecord | null = JSON.parse(bufferOf(bytes).toString());
  return must(record, 'the record of a saga');
}

/** The value after a JSON round trip. Throws THEMIS_CONFIG_INVALID when it cannot be serialized. */
export function jsonOf(what: string, value: unknown): unknown {
  if (value === undefined) return undefined;
  try {
    const text: string | undefined = JSON.stringify(value);
    return text === undefined ? undefined : JSON.parse(text);
  } catch (error) {
    throw invalid(`${what} cannot be written as JSON: ${String(error)}`);
  }
}

/** Positions in the store. Both of a saga are in one slot, so that a transaction has them both. */
export const openPrefix = 'open/';
export const openKey = (id: string): string => `${openPrefix}{${id}}`;
export const endedKey = (id: string): string => `ended/{${id}}`;
