/**
 * One line of progress that is redrawn in place.
 *
 *   Storing files  ████████░░░░░░░░  4,210 of 7,988  87 MiB/s
 *
 * On a terminal the line is redrawn at most ten times a second; elsewhere (a file, a pipe, CI)
 * nothing is drawn, so that logs stay readable.
 */
import type { Clock, Timing } from '../../../runtime/io/index.ts';
import { gauge } from './chart.ts';
import type { Terminal } from './terminal.ts';
import { fit } from './text-width.ts';

const redrawMs = 100;
export const lineMs = 10_000;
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

/** For work of minutes: without a terminal, logs `words` every ten seconds, also if they stay. */
export function startLoggedProgress(
  terminal: Terminal,
  { clock, timers }: Timing,
  label: string,
  words: () => string,
) {
  const bar = startProgress(terminal, clock, label);
  const log = () =>
    terminal.note(`${label}, ${Math.round(bar.elapsedMs() / 1_000)} s: ${words()}\n`);
  const lines = terminal.noteColumns === 0 ? timers.every(lineMs, log) : null;
  return {
    elapsedMs: bar.elapsedMs,
    update: (ratio: number): void => bar.update(ratio, words),
    end(): void {
      lines?.cancel();
      bar.clear();
    },
  };
}
