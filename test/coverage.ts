/**
 * `npm run coverage -- <folder> [part ...]`: reads the folder of a run with `--coverage <folder>`.
 *
 * Without parts, it prints for each part how many lines of `src` no other part runs. With parts, it
 * prints the lines that would be lost without all of them, and exits with 1 if there are any.
 */
import { existsSync } from 'node:fs';
import { countCodeLines, type Lines, rangesOf, readCoverage } from './runner/coverage.ts';

const [folder, ...named] = process.argv.slice(2);
if (folder === undefined || !existsSync(folder)) {
  console.error(
    'Name the folder of a run with --coverage: npm run coverage -- <folder> [part ...]',
  );
  process.exit(2);
}

const together = 'the named parts';
/** For each file and line, the one part that runs it; null if several do. */
const owners = new Map<string, Map<number, string | null>>();
const parts = new Set<string>();
for (const [part, lines] of readCoverage(folder)) {
  parts.add(part);
  const owner = named.includes(part) ? together : part;
  for (const [file, numbers] of lines) {
    const known = owners.get(file) ?? new Map<number, string | null>();
    for (const line of numbers) {
      known.set(line, !known.has(line) || known.get(line) === owner ? owner : null);
    }
    owners.set(file, known);
  }
}
const unknown = named.find((part) => !parts.has(part));
if (unknown !== undefined) {
  console.error(`${folder} has no coverage of ${unknown}.`);
  process.exit(2);
}

const owned = new Map<string | null, Lines>();
for (const [file, known] of owners) {
  for (const [line, owner] of known) {
    const lines: Lines = owned.get(owner) ?? new Map();
    owned.set(owner, lines.set(file, (lines.get(file) ?? new Set<number>()).add(line)));
  }
}

function count(files: ReadonlyMap<string, { readonly size: number }> | undefined): number {
  return [...(files?.values() ?? [])].reduce((sum, { size }) => sum + size, 0);
}

if (named.length === 0) {
  const rows = [...parts].map((part) => [count(owned.get(part)), part] as const);
  for (const [lines, part] of rows.sort(([a], [b]) => b - a)) {
    console.log(`${`${lines}`.padStart(6)}  ${part}`);
  }
  console.log(`${parts.size} parts run ${count(owners)} of ${countCodeLines()} lines.`);
} else {
  const lost = owned.get(together);
  for (const [file, lines] of lost ?? []) console.log(`src/${file}:${rangesOf(lines)}`);
  console.log(`${count(lost)} lines would be lost.`);
  process.exitCode = lost === undefined ? 0 : 1;
}
