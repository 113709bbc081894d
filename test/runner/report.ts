/** The lines that the runner prints. */
import { fileHeading, readCounts } from './counts.ts';
import type { PartResult } from './part.ts';

export interface Totals {
  readonly passed: number;
  readonly failed: number;
  readonly skipped: number;
}

export function totalsOf(results: readonly PartResult[]): Totals {
  const sum = (key: keyof Totals): number =>
    results.reduce((total, { counts }) => total + counts[key], 0);
  return { passed: sum('passed'), failed: sum('failed'), skipped: sum('skipped') };
}

/** `ok      1.2 s  runtime/base/errors.test.ts (12 passed, 0 failed)` */
export function summaryOf({ part, verdict, counts, seconds, fault }: PartResult): string {
  const word = { passed: 'ok  ', failed: 'FAIL', cut: 'cut ' }[verdict];
  const detail = verdict === 'cut' ? 'not run' : totalLine(counts);
  const why = fault === null ? '' : `: ${fault}`;
  return `${word} ${seconds.toFixed(1).padStart(6)} s  ${part.name} (${detail})${why}`;
}

/** The output of a part that failed, without that of its files that passed. */
export function outputOf(result: PartResult): string {
  const bar = '-'.repeat(20);
  const files = result.output.split(new RegExp(`^(?=${fileHeading})`, 'm'));
  // Of several files, the last one may have ended the process.
  const shown = files.filter((text, at) => {
    const { failed, defect } = readCounts(text);
    return failed > 0 || defect !== null || at === files.length - 1;
  });
  return `${bar} ${result.part.name}\n${shown.join('').trimEnd()}\n${bar}`;
}

/** Names every skipped test, and every part that was cut off or has failed. */
export function exceptionsOf(results: readonly PartResult[]): string[] {
  const named = (wanted: PartResult['verdict'], label: string): string[] =>
    results.filter(({ verdict }) => verdict === wanted).map(({ part }) => `${label}: ${part.name}`);
  const skips = results.flatMap(({ counts }) => counts.skips);
  return [...skips, ...named('cut', 'not run, cut off'), ...named('failed', 'failed')];
}

/** The first and the last column are aligned to the left, the others to the right. */
export function tableOf(rows: readonly (readonly (string | number)[])[]): string {
  const width = (at: number): number => Math.max(...rows.map((row) => `${row[at]}`.length));
  const lines = rows.map((row) =>
    row.map((cell, at) =>
      at === 0 || at === row.length - 1
        ? `${cell}`.padEnd(width(at))
        : `${cell}`.padStart(width(at)),
    ),
  );
  return lines.map((cells) => cells.join('  ').trimEnd()).join('\n');
}

/** The verdict: always the last line, always alone. */
export function totalLine({ passed, failed, skipped }: Totals): string {
  const skips = skipped > 0 ? `, ${skipped} skipped` : '';
  return `${passed} passed, ${failed} failed${skips}`;
}
