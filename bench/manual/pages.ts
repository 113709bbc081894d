/**
 * The files that show the stored results. In a page, the text between `<!-- bench:name -->` and
 * `<!-- /bench -->` is written from them.
 */
import fs from 'node:fs';
import path from 'node:path';
import { must } from '../../src/runtime/base/index.ts';
import { chartOf } from './chart.ts';
import {
  byMerit,
  cached,
  coding,
  type Figure,
  large,
  metering,
  nodes,
  queries,
  sizes,
  steady,
  type Table,
  tables,
  writes,
  ycsb,
} from './figures.ts';
import { plotOf, rateLines } from './rates.ts';
import { lineOf, type Results, ratioText, standingOf, valueText } from './results.ts';
import { longSections, sectionNames } from './sections.ts';

export const tablePages = ['docs/BENCHMARKS.md', 'docs/BENCHMARKS-LATENCY.md'];
const resultsFile = 'docs/benchmarks.json';
const plotFile = 'benchmarks.rates.svg';
/** Runs of one program on one machine differ by a tenth. */
const noise = 0.1;

export function readResults(root: string): Results {
  return JSON.parse(fs.readFileSync(path.join(root, resultsFile), 'utf8')) as Results;
}

/** The contents of the files, by their paths from `root`. */
export function filesOf(root: string, results: Results): Map<string, string> {
  const rates = results.rates?.cells;
  const plot = `![Latency of puts against the offered rate; the table has the figures](${plotFile})`;
  const blocks: Record<string, string[]> = {
    run: [...runLines(results), ...warning(results)],
    headlines: [...headlines(results), ...warning(results)],
    rates: rates === undefined ? ['Not measured.'] : [plot, '', ...rateLines(rates)],
    ...Object.fromEntries(
      tables.map((table) => [
        table.name,
        [...tableLines(results, table), ...origin(results, table)],
      ]),
    ),
  };
  const pages = ['README.md', ...tablePages].map((page): [string, string] => {
    const marked = /<!-- bench:(\w+) -->\n[\s\S]*?<!-- \/bench -->/g;
    const text = fs.readFileSync(path.join(root, page), 'utf8').replace(marked, (_, name) => {
      const lines = must(blocks[name], `a block called ${name}`);
      return [`<!-- bench:${name} -->`, '', ...lines, '', '<!-- /bench -->'].join('\n');
    });
    return [page, text];
  });
  // A figure takes one line.
  const json = JSON.stringify(results, null, 2).replace(/\n {8,}|\n {6}(?=\})/g, ' ');
  const files = new Map(pages).set(resultsFile, `${json}\n`);
  if (rates !== undefined) files.set(`docs/${plotFile}`, plotOf(rates));
  return files.set('docs/benchmarks.svg', chartOf(results));
}

export function writeFiles(root: string, results: Results): void {
  for (const [file, text] of filesOf(root, results)) fs.writeFileSync(path.join(root, file), text);
}

/** Where the sections differ, each text names its own. For long sections, see `origin`. */
function runLines(results: Results): string[] {
  const isLong = (name: string) => longSections.some((one) => one === name);
  const all = Object.entries(results).filter(([name]) => !isLong(name));
  const described = (part: 'machine' | 'run' | 'method'): string => {
    const texts = [...new Set(all.map(([, result]) => result[part]))];
    if (texts.length === 1) return texts.join();
    const having = (text: string) => all.filter(([, result]) => result[part] === text);
    return texts
      .map(
        (text) =>
          `${text} (${having(text)
            .map(([name]) => name)
            .join(', ')})`,
      )
      .join('; ');
  };
  return [
    '| | |',
    '|---|---|',
    `| Machine | ${described('machine')} |`,
    `| Run | ${described('run')} |`,
    `| Rounds | ${described('method')} |`,
    `| Peers | ${[...new Set(all.flatMap(([, { versions }]) => versions))].join(', ')} |`,
  ];
}

function warning(results: Results): string[] {
  const names = Object.entries(results).flatMap(([name, one]) => (one.isDisturbed ? name : []));
  const during = names.length === sectionNames.length ? 'the run' : names.join(', ');
  const text = `**Other programs were busy during ${during}:** do not quote those times and rates.`;
  return names.length === 0 ? [] : ['', text];
}

/** A long section is seldom repeated, so its table names its own run. */
function origin(results: Results, { name }: Table): string[] {
  const section = longSections.find((one) => one === name);
  const result = section && results[section];
  return result === undefined ? [] : ['', `Measured with ${result.run}: ${result.machine}.`];
}

function tableLines(results: Results, table: Table): string[] {
  const columns = Object.keys(table.columns).filter((column) => {
    return table.figures.some((figure) => column in lineOf(results, figure));
  });
  if (columns.length === 0) return ['Not measured.'];
  const hasPeers = table.peers.length > 0;
  const measured = table.figures.filter(
    (figure) => Object.keys(lineOf(results, figure)).length > 0,
  );
  const rows = measured.map((figure) => {
    const line = lineOf(results, figure);
    const [best] = Object.values(line).toSorted(([a], [b]) => byMerit(figure, a, b));
    const cells = columns.map((column) => {
      const cell = line[column];
      if (cell === undefined) return '';
      const [value, percent] = [valueText(figure, cell[0]), cell[1]];
      const text = hasPeers && cell[0] === best?.[0] ? `**${value}**` : value;
      return percent >= 100 * noise ? `${text} ±${percent} %` : text;
    });
    const ratio = hasPeers ? [ratioText(standingOf(results, table, figure).ratio)] : [];
    return [figure.title, ...cells, ...ratio];
  });
  const head = ['', ...columns, ...(hasPeers ? ['Against the best peer'] : [])];
  const [first = '', ...rest] = [head, ...rows].map((cells) => `| ${cells.join(' | ')} |`);
  return [first, `|---|${'--:|'.repeat(head.length - 1)}`, ...rest];
}

/** The README's rows: common jobs, with wins and losses. */
const jobs: readonly (readonly [job: string, Table, title: string])[] = [
  ['Durable puts, 64 writers', writes, 'puts, 64 writers'],
  ['Durable puts, one writer', writes, 'puts, one writer'],
  ['Transactions, 64 at once', writes, 'transfers, 64 in flight'],
  ['Metered events: a record and four counters', metering, 'one process'],
  ['Gets within the cache', cached, '`get`, one at a time'],
  ['Gets beyond the cache', large, '`get`, one at a time'],
  ['Scans of 100 keys', cached, 'scans of 100'],
  ['Pages of 20 records by an index', queries, 'page of 20 by an index'],
  ...ycsb.figures.map(({ title }) => [`YCSB ${title}`, ycsb, title] as const),
  ['Open of 1 GB after a kill', sizes['1 GB'], 'open after a kill'],
  ['Disk for 1 GB of JSON', sizes['1 GB'], 'disk'],
  ['Puts on three nodes', nodes, 'puts, 64 in flight'],
  ['Gets on three nodes', nodes, 'gets, 64 in flight'],
  ['p99 of one node at 500 puts a second', steady, 'p99'],
  ['Reed-Solomon 4+2, stripes of 256 KiB', coding, 'encoding, from memory'],
];

function headlines(results: Results): string[] {
  const shown: Figure[] = [];
  const rows = jobs.map(([job, table, title]) => {
    const figure = must(
      table.figures.find((one) => one.title === title),
      `a figure called ${title}`,
    );
    shown.push(figure);
    const { peer, ratio } = standingOf(results, table, figure);
    const { Themis: own, [peer]: best } = lineOf(results, figure);
    if (own === undefined || best === undefined) return `| ${job} | not measured | | |`;
    const values = [valueText(figure, own[0]), `${valueText(figure, best[0])} (${peer})`];
    return `| ${job} | ${values.join(' | ')} | ${ratioText(ratio)} |`;
  });
  const head = `| On ${processorsOf(results, shown)} | Themis | Best peer | Ratio; below 1 loses |`;
  return [head, '|---|--:|--:|--:|', ...rows];
}

function processorsOf(results: Results, figures: readonly Figure[]): string {
  const machines = figures.flatMap(
    ({ section }) => results[section]?.machine.replace(/,.*, (Node\.js \d+).*/, ', $1') ?? [],
  );
  return [...new Set(machines)].join(' and ').replace(/^(.*Node\.js )(\d+ and )\1/, '$1$2');
}
