/** Lets the writer of an archive notice that a restore would fail with THEMIS_ARCHIVE_AMBIGUOUS. */
import { harmless } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { EventRecorder } from '../../../runtime/events/index.ts';
import type { Clock } from '../../../runtime/io/index.ts';
import type { ArchiveObjects } from './archive-objects.ts';
import { afterSilence, ambiguityOf, readBranches } from './branches.ts';
import type { ArchiveSegment } from './segments.ts';

const advice =
  'To end this, stop the unwanted store and delete its folder in branches/, or give the right ' +
  'store a new archive.';

export class RivalWatch {
  /** As of the last check. */
  problem: string | null = null;
  running: Promise<void> | null = null;
  readonly #clock: Clock;
  /** When the last check began (monotonic), and the writer's newest segment at that time. */
  #checked = { atMs: Number.NEGATIVE_INFINITY, fingerprint: '' };

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Without a problem it checks only after a new segment, so an idle store lists rarely. */
  checkIfDue(archive: ArchiveObjects, { fingerprint }: ArchiveSegment, events: EventRecorder) {
    const atMs = this.#clock.monotonicMs();
    if (this.running !== null || atMs < this.#checked.atMs + limits.archiveRivalsMs) return;
    if (this.problem === null && fingerprint === this.#checked.fingerprint) return;
    this.#checked = { atMs, fingerprint };
    this.running = this.#check(archive, events)
      .catch(harmless('the rounds report an outage, and the next check reads the branches again'))
      .finally(() => {
        this.running = null;
      });
  }

  async #check(archive: ArchiveObjects, events: EventRecorder): Promise<void> {
    const hasBranches = (await archive.laterBranches()).length > 0;
    const newest = { atMs: null, name: undefined, nowMs: afterSilence };
    const error = hasBranches ? ambiguityOf(await readBranches(archive), newest) : null;
    const isNew = this.problem === null;
    this.problem = error && `A restore would fail. ${error.message} ${advice}`;
    if (isNew && this.problem !== null) events.record('warn', 'archive ambiguous', this.problem);
  }
}
