/**
 * One line of progress that is redrawn in place.
 *
 *   Storing files  ████████░░░░░░░░  4,210 of 7,988  87 MiB/s
 *
 * On a terminal the line is redrawn at most ten times a second; elsewhere (a file, a pipe, CI)
 * nothing is drawn, so that logs stay readable.
 */
import type { Clock } from '../../../runtime/io/index.js';
import { gauge } from './chart.js';
import type { Terminal } from './terminal.js';
import { fit } from './text-width.js';

const redrawMs = 100;
const gaugeWidth = 20;

export function startProgress(terminal: Terminal, clock: Clock, label: string) {
  const startedAt = clock.monotonicMs();
  let drawnAt = Number.NEGATIVE_INFINITY;
  let isDrawn = false;
  return {
    elapsedMs: (): number => clock.monotonicMs() - startedAt,
    /** Shows that `ratio` (0 to 1) is done, with a few words; cheap when called often. */
    update(ratio: number, words: () => string): void {
      if (terminal.noteColumns === 0) return;
      const now = clock.monotonicMs();
      if (now - drawnAt < redrawMs) return;
      drawnAt = now;
      isDrawn = true;
      const line = `  ${label}  ${gauge(ratio, gaugeWidth)}  ${words()}`;
      terminal.redraw(fit(line, terminal.noteColumns - 1));
    },
    /** Removes the bar. */
    clear(): void {
      if (isDrawn) terminal.redraw('');
      isDrawn = false;
    },
  };
}
