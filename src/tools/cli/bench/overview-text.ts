/**
 * The overview for people: bars of operations a second, and a sentence that answers the question.
 *
 *   Durable writes 64 at once
 *     themis         52,100/s  ████████████████████████████████████████
 *     classic-level   4,310/s  ███▎
 */

import { countText, plural } from '../../../runtime/base/index.ts';
import { renderBars } from '../text/chart.ts';
import type { Style } from '../text/style.ts';
import { wrap } from '../text/text-width.ts';

export interface OverviewRow {
  readonly workload: string;
  readonly contestant: string;
  readonly parameters: Readonly<Record<string, number>>;
  readonly result: {
    readonly perSecond: number;
    /** CPU cores that other programs used meanwhile; null where the system does not report it. */
    readonly otherCores: number | null;
  };
}

const pageWidth = 80;
/** Runs on one machine differ by this much. */
const noise = 0.1;
const otherCoresMax = 0.25;
const subject = 'themis';

const names: Readonly<Record<string, string>> = {
  fillsync: 'durable writes',
  readrandom: 'reads',
  seekrandom: 'scans of 100 entries',
};

export function overviewText(rows: readonly OverviewRow[], style: Style): string {
  const isOneSize = new Set(rows.map(({ parameters }) => parameters['bytes'])).size === 1;
  const groups = Map.groupBy(rows, (row) => titleOf(row, !isOneSize));
  const charts = [...groups].map(([title, group]) => {
    const bars = group.map(({ contestant: label, result: { perSecond: value } }) => {
      return { label, value, text: `${countText(value)}/s` };
    });
    const heading = title.charAt(0).toUpperCase() + title.slice(1);
    return `\n${style.bold(heading)}\n${renderBars(bars, pageWidth, '  ')}`;
  });
  const busiest = Math.max(0, ...rows.map(({ result }) => result.otherCores ?? 0));
  const advice = 'Other programs were busy meanwhile: run it again when they are not. ';
  const sentence = (busiest > otherCoresMax ? advice : '') + answer(groups);
  return `${charts.join('')}\n${wrap(sentence, pageWidth).join('\n')}\n`;
}

/** Compares Themis with the fastest other engine in each workload. */
function answer(groups: ReadonlyMap<string, readonly OverviewRow[]>): string {
  const faster: string[] = [];
  const slower: string[] = [];
  const same: string[] = [];
  for (const [title, rows] of groups) {
    const byRate = rows.toSorted((a, b) => b.result.perSecond - a.result.perSecond);
    const own = rows.find(({ contestant }) => contestant === subject);
    const best = byRate.find(({ contestant }) => contestant !== subject);
    if (own === undefined || best === undefined) continue;
    const ratio = own.result.perSecond / best.result.perSecond;
    const text = `${title} (${ratio.toFixed(1)} times ${best.contestant})`;
    if (ratio > 1 + noise) faster.push(text);
    else if (ratio < 1 - noise) slower.push(text);
    else same.push(title);
  }
  const parts = [
    ...(faster.length === 0 ? [] : [`faster for ${faster.join(', ')}`]),
    ...(same.length === 0 ? [] : [`as fast for ${same.join(', ')}`]),
    ...(slower.length === 0 ? [] : [`slower for ${slower.join(', ')}`]),
  ];
  return parts.length === 0
    ? 'There was nothing to compare with.'
    : `On this machine Themis is ${parts.join('; ')}.`;
}

function titleOf({ workload, parameters }: OverviewRow, withSize: boolean): string {
  const { writers = 1, bytes = 0 } = parameters;
  const many = writers === 1 ? 'one at a time' : `${countText(writers)} at once`;
  const size = withSize ? ` (${plural(bytes, 'byte')})` : '';
  return `${names[workload] ?? workload}${size} ${many}`;
}
