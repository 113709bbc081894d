/** `npm run simulate:counts`: writes the counts of calls into docs/BENCHMARKS.md, and prints them. */
import { readFileSync, writeFileSync } from 'node:fs';
import { type CountedCall, countCalls, onNodes } from './call-counts.ts';

const page = new URL('../../../docs/BENCHMARKS.md', import.meta.url);
const clusters = [
  { nodes: 3, shards: 4 },
  { nodes: 9, shards: 9 },
  { nodes: 30, shards: 30 },
];
const titles: Record<CountedCall, string> = {
  put: 'put',
  conditional: 'put with a condition',
  increment: 'increment',
  get: 'get',
  transfer: 'transfer over two shards',
  scan: 'scan of 20',
  connect: '`connect()`',
};

const columns: ReturnType<typeof countCalls>[] = [];
for (const { nodes, shards } of clusters) columns.push(await onNodes(nodes, shards, countCalls));

const rows = Object.entries(titles).map(([name, title]) => {
  const counts = columns.map((column) => column[name as CountedCall]);
  return [title, ...counts.map(({ calls, packets, syncs }) => `${calls} / ${packets} / ${syncs}`)];
});
const head = clusters.map(({ nodes, shards }) => `${nodes} nodes, ${shards} shards`);
const lines = [['Calls / packets / syncs', ...head], ['---', ...head.map(() => '--:')], ...rows];
const table = lines.map((cells) => `| ${cells.join(' | ')} |`).join('\n');
const section = `<!-- counts -->\n\n${table}\n\n<!-- /counts -->`;
writeFileSync(
  page,
  readFileSync(page, 'utf8').replace(/<!-- counts -->.*<!-- \/counts -->/s, section),
);
console.log(table);
