/** Calls about a whole store that are rare: their arguments and answers are JSON. */

import type { DeviceStatus, Health, StoreStatus } from '../shard/index.js';
import type { TransactionOutcome, TransactionStatus } from '../transaction/index.js';

export interface Greeting {
  /** Of Themis. */
  readonly version: string;
  readonly process: number;
  /** The process exits when its work is done. */
  readonly isCommand: boolean;
  /** How long that process has run. */
  readonly ageMs: number;
}

export interface BlobsAnswer {
  readonly inUse: boolean;
  readonly devices: readonly DeviceStatus[];
}

type Call<Argument, Answer> = { readonly argument: Argument; readonly answer: Answer };
type Nothing = Readonly<Record<string, never>>;

export interface StoreQuestions {
  greet: Call<Nothing, Greeting>;
  /** Answers after this delay, unless the process is ending. */
  rest: Call<{ readonly ms: number }, null>;
  status: Call<Nothing, StoreStatus>;
  health: Call<Nothing, Health>;
  metrics: Call<Nothing, string>;
  takeSnapshot: Call<Nothing, null>;
  blobs: Call<Nothing, BlobsAnswer>;
  addDevice: Call<{ readonly path: string; readonly isSpare: boolean }, DeviceStatus>;
  replaceDevice: Call<{ readonly device: number; readonly path: string }, DeviceStatus>;
  removeDevice: Call<{ readonly device: number }, null>;
  unfinished: Call<Nothing, TransactionStatus[]>;
  resolveTransaction: Call<{ readonly id: string }, TransactionOutcome>;
}

export type QuestionName = keyof StoreQuestions;
