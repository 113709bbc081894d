/** The archive of a store, as its status, health and metrics show it. */

import type { EventRecorder } from '../../runtime/events/index.ts';
import type { MetricsArena } from '../../runtime/telemetry/index.ts';

/** Times are milliseconds since 1970, and null until they are known. */
export interface ArchiveStatus {
  readonly location: string;
  /**
   * `starting`: no base is complete yet. `standby`: another node ships. `failing`: the last attempt
   * failed. `fenced`: a container's successor, or a copy with the same writes, has the archive.
   */
  readonly state: 'starting' | 'shipping' | 'standby' | 'failing' | 'fenced';
  /** A restore may lack the writes of the last `lagMs` milliseconds. */
  readonly lagMs: number;
  /**
   * The oldest and the newest point in time that can be restored, and the time of the newest base.
   */
  readonly earliestMs: number | null;
  readonly archivedMs: number | null;
  readonly baseMs: number | null;
  /** A sentence if the archive needs an operator; it is also a finding of `health`. */
  readonly problem: string | null;
}

/** The writer's measurements, by which every node limits its writes. In milliseconds. */
export interface ArchiveProgress {
  /** The age of the newest restore point that is shipped, and the age to stay below. */
  readonly lagMs: number;
  readonly targetMs: number;
  /** The duration of the last cut, or of the running cut if that is longer. */
  readonly cutMs: number;
}

export interface RunningArchive {
  status(): ArchiveStatus;
  /** With `restore: 'if-missing'`: writes wait or fail until the archive has caught up. */
  readonly pausesWrites: boolean;
  /** The metrics, sampled now. */
  metrics(): MetricsArena;
  /** Ships the newest writes, for `archiveCloseMs` at most. */
  flush(): Promise<void>;
  /**
   * Ships the newest writes for as long as the archive makes progress, and stops. With writes
   * left, it returns the error that the store's `close` rejects with.
   */
  close(): Promise<Error | null>;
}

/** Connects an archive with its embedded store, which is opened first. */
export class ArchiveBinding {
  readonly events: EventRecorder;
  running: RunningArchive | null = null;
  /** A finding if no archive runs, although the store may need one. */
  missing: string | null = null;

  constructor(events: EventRecorder) {
    this.events = events;
  }

  /** To be spread into a status. */
  get fields(): { readonly archive?: ArchiveStatus } {
    return this.running === null ? {} : { archive: this.running.status() };
  }

  get pausesWrites(): boolean {
    return this.running?.pausesWrites === true;
  }

  get findings(): string[] {
    const problem = this.running?.status().problem ?? this.missing;
    const held = this.pausesWrites ? ['No write is accepted until the archive has caught up.'] : [];
    return problem === null ? held : [problem, ...held];
  }
}
