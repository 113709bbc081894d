/** The data that the console's server and its page exchange. Types only: the page imports it. */

import type { listCollections } from '../../modules/collection/index.ts';
import type { FileInfo } from '../../modules/files/index.ts';
import type { JobInfo, QueueStats } from '../../modules/queue/index.ts';
import type { LeaseStatus } from '../../protocols/leases/index.ts';
import type { SagaStatus } from '../../protocols/saga/index.ts';
import type { TransactionStatus } from '../../protocols/transaction/index.ts';
import type { ThemisEvent } from '../../runtime/base/index.ts';
import type {
  CapacityReport,
  SloReport,
  TrafficReport,
  UsageHistory,
} from '../../runtime/slo/index.ts';
import type { ArchiveStatus, Health, ValueLayout } from '../../store/contract/index.ts';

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
  readonly contents: Contents;
  readonly records: RecordTable;
  readonly record: RecordDetail;
  readonly buckets: CutList<string>;
  readonly files: CutList<Omit<FileInfo, 'metadata'>>;
  readonly queues: CutList<QueueRow>;
  readonly queueJobs: CutList<JobInfo>;
  readonly queueJob: QueueJobDetail;
  readonly jobs: readonly ConsoleJob[];
}

export interface ConsoleAbout {
  /** The endpoints, or the folder. */
  readonly location: string;
  readonly version: string;
  /** Whether nodes are processes that an operator can act on. */
  readonly isCluster: boolean;
  /** The outermost sublevels that a confined certificate may read; null for any other. */
  readonly confinedTo: readonly SublevelRow[] | null;
}

export interface ConsoleFailure {
  readonly code: string;
  readonly message: string;
}

/** Inputs and results may be large, and are left out. */
export interface SagaRow extends Omit<SagaStatus, 'input' | 'results'> {
  /** Empty unless the certificate is confined: else the id has the application's prefix. */
  readonly application: string;
}

/** The first rows of a list. */
export interface CutList<Row> {
  readonly rows: readonly Row[];
  readonly hasMore: boolean;
}

export interface SublevelRow {
  /** As the option `sublevel`, such as `shop/eu`. Empty if that option cannot name it. */
  readonly application: string;
  /** The beginning of its keys in the whole store. */
  readonly prefix: string;
}

/** The collections and sublevels of the store, or of an application. */
export interface Contents {
  readonly collections: readonly CollectionRow[];
  readonly sublevels: CutList<SublevelRow>;
}

export type CollectionRow = Awaited<ReturnType<typeof listCollections>>['collections'][number];

export interface RecordRow {
  /** As `themis collection get` takes it: `["ada",7]`. */
  readonly key: string;
  /** The key for people. */
  readonly label: string;
  /** One for each column, null where the record lacks the field. Null if it cannot be decoded. */
  readonly cells: readonly (string | null)[] | null;
  /** The next page begins `after` this. */
  readonly position: string;
}

export interface RecordTable extends CutList<RecordRow> {
  readonly keyFields: readonly string[];
  readonly columns: readonly string[];
  readonly columnsOmitted: number;
}

export interface CutText {
  readonly text: string;
  readonly isCut: boolean;
}

export interface RecordField extends CutText {
  readonly name: string;
  readonly type: string;
}

export interface RecordDetail {
  readonly fields: CutList<RecordField>;
  readonly version: string;
  readonly expiresMs: number | null;
}

export interface QueueRow extends QueueStats {
  readonly name: string;
}

/** Both exist if the id was added again after its failure. */
export interface QueueJobDetail {
  readonly job: (JobInfo & { readonly data: CutText }) | null;
  readonly failed: (JobInfo & { readonly data: CutText; readonly stack: CutText }) | null;
}

export interface KeyRow {
  readonly key: string;
  readonly bytes: number;
  /** Null for a value that lies on devices. */
  readonly preview: string | null;
}

export type KeyPage = CutList<KeyRow>;

export interface KeyDetail extends ValueLayout, CutText {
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

export type RetryAction = {
  readonly kind: 'retry';
  readonly queue: string;
  readonly id: string;
  readonly application?: string;
};

export type StoreAction =
  | { readonly kind: 'repair' | 'scrub' }
  | { readonly kind: 'resolve'; readonly id: string }
  | { readonly kind: 'resume'; readonly id: string; readonly application?: string }
  | RetryAction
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
