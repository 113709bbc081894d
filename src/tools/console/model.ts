/** The data that the console's server and its page exchange. Types only: the page imports it. */

import type { LeaseStatus } from '../../protocols/leases/index.js';
import type { SagaStatus } from '../../protocols/saga/index.js';
import type { TransactionStatus } from '../../protocols/transaction/index.js';
import type { ThemisEvent } from '../../runtime/events/index.js';
import type {
  CapacityReport,
  SloReport,
  TrafficReport,
  UsageHistory,
} from '../../runtime/slo/index.js';
import type { ArchiveStatus, Health, ValueStat } from '../../store/contract/index.js';

/** The answers of `GET /api/<name>`. */
export interface ConsoleViews {
  readonly about: ConsoleAbout;
  readonly health: Health;
  readonly events: readonly ThemisEvent[];
  readonly usage: UsageHistory;
  readonly traffic: TrafficReport;
  readonly objectives: SloReport;
  readonly capacity: CapacityReport;
  readonly transactions: {
    readonly listed: readonly TransactionStatus[];
    readonly missingShards: readonly number[];
  };
  readonly sagas: readonly SagaRow[];
  readonly leases: readonly LeaseStatus[];
  readonly archive: { readonly status: ArchiveStatus | null };
  readonly keys: KeyPage;
  readonly key: KeyDetail;
  readonly jobs: readonly ConsoleJob[];
}

export interface ConsoleAbout {
  /** The endpoints, or the folder. */
  readonly location: string;
  readonly version: string;
  /** Whether nodes are processes that an operator can act on. */
  readonly isCluster: boolean;
}

export interface ConsoleFailure {
  readonly code: string;
  readonly message: string;
}

/** Inputs and results may be large, and are left out. */
export type SagaRow = Omit<SagaStatus, 'input' | 'results'>;

export interface KeyRow {
  readonly key: string;
  readonly bytes: number;
  /** Null for a value that lies on devices. */
  readonly preview: string | null;
}

export interface KeyPage {
  readonly rows: readonly KeyRow[];
  readonly hasMore: boolean;
}

export interface KeyDetail extends ValueStat {
  readonly text: string;
  readonly isCut: boolean;
  /** Both are null for a large value: reading its entry would read all of it. */
  readonly version: number | null;
  readonly expiresMs: number | null;
}

export type NodeAction = {
  readonly kind: 'drain' | 'leave' | 'stay' | 'fence';
  readonly node: number;
};

export type ShardAction =
  | { readonly kind: 'move'; readonly shard: number; readonly from: number; readonly to: number }
  | { readonly kind: 'split'; readonly shard: number };

export type StoreAction =
  | { readonly kind: 'repair' | 'scrub' }
  | { readonly kind: 'resolve' | 'resume'; readonly id: string }
  | { readonly kind: 'backup'; readonly folder: string };

export type ConsoleAction = NodeAction | ShardAction | StoreAction;

/** The consequences of an action, in sentences. */
export interface ActionForecast {
  readonly title: string;
  readonly effects: readonly string[];
  readonly warnings: readonly string[];
  /** Why it cannot be done now, or null. */
  readonly refusal: string | null;
  /** The arguments of the equivalent `themis` command. */
  readonly words: readonly string[];
}

/** The answer of `POST /api/plan`. `POST /api/run` takes its id, once. */
export interface ActionPlan extends Omit<ActionForecast, 'words'> {
  /** Null if the action is refused. */
  readonly id: string | null;
  /** The equivalent shell command. */
  readonly command: string;
}

export interface ConsoleJob {
  readonly number: number;
  readonly title: string;
  readonly startedMs: number;
  readonly state: 'running' | 'done' | 'failed';
  /** Its progress, its result or its error. */
  readonly text: string;
}
