/** The stored figures of the manual: docs/benchmarks.json. */
import { type BenchReport, median } from '../harness/index.ts';
import {
  byMerit,
  type Cell,
  type Cells,
  cellsOf,
  type Figure,
  isRate,
  type Table,
} from './figures.ts';
import { rateCellsOf } from './rates.ts';
import type { SectionName } from './sections.ts';

export interface SectionResult {
  readonly machine: string;
  /** The commit and the day. */
  readonly run: string;
  readonly method: string;
  /** Other programs used the machine meanwhile; the pages say so. */
  readonly isDisturbed: boolean;
  readonly versions: readonly string[];
  readonly cells: Cells;
}

export type Results = Readonly<Partial<Record<SectionName, SectionResult>>>;

/** The kernel's threads for disk and network count as other programs. */
const otherCoresMax = 0.5;

export function resultOf(section: SectionName, report: BenchReport, method: string): SectionResult {
  const { environment: e, versions, rows } = report;
  const system = `${e.platform} ${e.kernel.split('-')[0]}, ${e.fileSystem.split(' ')[0]}`;
  const node = ['Node.js', e.node.slice(1), ...e.nodeFlags].join(' ');
  return {
    machine: `${e.cores} cores of ${e.cpu}, ${Math.round(e.memoryGiB)} GiB, ${system}, ${node}`,
    run: `Themis ${e.themis} at ${e.gitSha ?? 'an unknown commit'} on ${e.startedAt.slice(0, 10)}`,
    method,
    isDisturbed: median(rows.flatMap(({ result }) => result.otherCores ?? [])) > otherCoresMax,
    versions: Object.entries(versions)
      .filter(([name]) => !/^themis|^C\+\+$|-(?:group|tuned|blocking)$/.test(name))
      .map((entry) => entry.join(' ')),
    cells: section === 'rates' ? rateCellsOf(rows) : cellsOf(section, rows),
  };
}

/** Empty until the section has run. */
export function lineOf(results: Results, figure: Figure): Readonly<Record<string, Cell>> {
  return results[figure.section]?.cells[figure.title] ?? {};
}

/** The best peer, and how many times as good Themis is; NaN until the section has run. */
export function standingOf(results: Results, { peers }: Table, figure: Figure) {
  const line = lineOf(results, figure);
  const valueIn = (column: string): number => line[column]?.[0] ?? Number.NaN;
  const [peer = ''] = peers
    .filter((column) => column in line)
    .toSorted((a, b) => byMerit(figure, valueIn(a), valueIn(b)));
  const ratio = valueIn('Themis') / valueIn(peer);
  return { peer, ratio: isRate(figure) ? ratio : 1 / ratio };
}

export function valueText({ quantity }: Figure, value: number): string {
  return `${value.toLocaleString('en-US', { maximumSignificantDigits: 3 })}${quantity.unit}`;
}

export function ratioText(ratio: number): string {
  if (Number.isNaN(ratio)) return '';
  return `${ratio < 99.5 ? ratio.toPrecision(2) : Math.round(ratio)}×`;
}
