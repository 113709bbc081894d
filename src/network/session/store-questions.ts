/** Rare calls about a whole store. They share the method `ask`, and travel as JSON. */

import type {
  TransactionListOptions,
  TransactionOutcome,
  TransactionStatus,
} from '../../protocols/transaction/index.js';
import type { EventQuery, ThemisEvent } from '../../runtime/events/index.js';
import type { Measurements, SloQuestion } from '../../runtime/slo/index.js';
import type {
  DeviceStatus,
  Health,
  ShardComparison,
  StoreStatus,
} from '../../store/contract/index.js';

export interface Greeting {
  /** The package version. */
  readonly version: string;
  readonly process: number;
  /** The process exits when its work is done. */
  readonly isCommand: boolean;
  /** How long that process has run. */
  readonly ageMs: number;
  /** See StoreWatches; release 0.1.0b leaves it out. */
  readonly storeId?: string | null;
  /** Absent unless the store was opened with `shared`. `version` is committed. */
  readonly sharing?: Sharing & { readonly version: number };
}

/** How the owner of a shared folder has opened it. */
export interface Sharing {
  /** Differs for each open. */
  readonly id: string;
  /** The options of the store that differ from their defaults. */
  readonly settings: Readonly<Record<string, unknown>>;
}

/** The owner of a shared folder, for the connections that it serves. */
export interface SharedOwner {
  readonly sharing: Sharing;
  /** While the owner is about to leave, the answer to a call that takes a pin waits for this. */
  readonly gate: Promise<void> | null;
  /** Called when a writer connects. True if the owner only reads, and so begins to leave. */
  yieldsToWriter(): boolean;
  noteBusy(connection: object, isOwn: boolean): void;
}

interface BlobsAnswer {
  readonly inUse: boolean;
  readonly devices: readonly DeviceStatus[];
}

type Question<Argument, Answer> = { readonly argument: Argument; readonly answer: Answer };
type Nothing = Readonly<Record<string, never>>;

export interface StoreQuestions {
  greet: Question<{ readonly isReader?: boolean }, Greeting>;
  /** A shared handle has made calls. `isOwn`: it is the handle of the owner. */
  busy: Question<{ readonly isOwn: boolean }, null>;
  /** Answers after this delay, unless the process is ending. */
  rest: Question<{ readonly ms: number }, null>;
  status: Question<Nothing, StoreStatus>;
  health: Question<Nothing, Health>;
  events: Question<EventQuery, ThemisEvent[]>;
  metrics: Question<Nothing, string>;
  observe: Question<SloQuestion, Measurements>;
  takeSnapshot: Question<Nothing, null>;
  dropHistory: Question<Nothing, null>;
  compareReplicas: Question<{ readonly shard: number | null }, ShardComparison[]>;
  blobs: Question<Nothing, BlobsAnswer>;
  addDevice: Question<{ readonly path: string; readonly isSpare: boolean }, DeviceStatus>;
  replaceDevice: Question<{ readonly device: number; readonly path: string }, DeviceStatus>;
  removeDevice: Question<{ readonly device: number }, null>;
  /** Release 0.1.0b sends no `allowEmpty`; to it and from it, the answer is a complete array. */
  unfinished: Question<
    TransactionListOptions,
    TransactionStatus[] | { transactions: TransactionStatus[]; missingShards: readonly number[] }
  >;
  resolveTransaction: Question<{ readonly id: string }, TransactionOutcome>;
}

export type QuestionName = keyof StoreQuestions;
