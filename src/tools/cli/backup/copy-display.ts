/**
 * Shows the progress of a backup or a restore on stderr: as a bar on a terminal, and elsewhere as a
 * line every ten seconds, also while nothing advances.
 *
 *   Restore, 20 s: Copying: 410,000 of 900,000 entries, 391 MiB, about 24 s left in this phase
 */
import { countText, TimeLeft } from '../../../runtime/base/index.ts';
import type { Timing } from '../../../runtime/io/index.ts';
import type { BackupProgress } from '../../../store/backup/index.ts';
import { startLoggedProgress } from '../text/progress.ts';
import type { Terminal } from '../text/terminal.ts';
import { bytesText } from '../text/units-text.ts';

const phases = { check: 'Checking', copy: 'Copying', verify: 'Verifying' } as const;

export function startCopyDisplay(terminal: Terminal, { clock, timers }: Timing, verb: string) {
  let latest: BackupProgress | null = null;
  let timeLeft = new TimeLeft();
  let preparation = 'Preparing';
  const words = () =>
    latest === null ? preparation : progressText(latest, timeLeft.seconds(clock.monotonicMs()));
  const bar = startLoggedProgress(terminal, { clock, timers }, verb, words);
  return {
    elapsedMs: bar.elapsedMs,
    /** An archive's log is read before the first phase. */
    replayed(segments: number, segmentsMax: number): void {
      preparation = `Reading the log: ${countText(segments)} of at most ${countText(segmentsMax)} segments`;
      bar.update(segments / segmentsMax);
    },
    update(progress: BackupProgress): void {
      const { phase, entries, total } = progress;
      if (phase !== latest?.phase) timeLeft = new TimeLeft();
      latest = progress;
      if (total !== undefined) timeLeft.note(total.entries - entries, clock.monotonicMs());
      bar.update(total === undefined ? 0 : entries / Math.max(1, total.entries));
    },
    end: bar.end,
  };
}

function progressText(progress: BackupProgress, secondsLeft: number | null): string {
  const { phase, entries, bytes, total } = progress;
  const of = total ? ` of ${total.isExact ? '' : 'about '}${countText(total.entries)}` : '';
  const left = total && secondsLeft ? `, about ${countText(secondsLeft)} s left in this phase` : '';
  return `${phases[phase]}: ${countText(entries)}${of} entries, ${bytesText(bytes)}${left}`;
}
