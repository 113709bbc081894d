/**
 * The lines of `src` that each part runs, from V8's block coverage.
 *
 * A line counts when one process or thread ran all of it, so `if (bad) throw error;` counts only
 * where it threw. Code that runs from `dist/bundle` does not count: the
 * engine's threads, and processes of the command line. Neither does a process that is killed.
 */
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import type { Profiler } from 'node:inspector';
import { stripTypeScriptTypes } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** Numbers of lines, by the path of their file below `src`. */
export type Lines = Map<string, Set<number>>;

const sourceUrl = new URL('../../src/', import.meta.url).href;

/** Reduces the files of `NODE_V8_COVERAGE`, some megabytes for each thread, to one small file. */
export function reduceCoverage(rawFolder: string, folder: string, part: string): void {
  const lines: Lines = new Map();
  for (const name of existsSync(rawFolder) ? readdirSync(rawFolder) : []) {
    for (const { url, functions } of scriptsIn(join(rawFolder, name))) {
      if (!url.startsWith(sourceUrl)) continue;
      const file = url.slice(sourceUrl.length);
      const known = lines.get(file) ?? new Set();
      for (const line of linesRun(mapOf(file), functions)) known.add(line);
      lines.set(file, known);
    }
  }
  const entries = [...lines].map(([file, numbers]) => [file, rangesOf(numbers)]);
  mkdirSync(folder, { recursive: true });
  const path = join(folder, `${encodeURIComponent(part)}.json`);
  writeFileSync(path, JSON.stringify(Object.fromEntries(entries)));
}

/** The lines of each part whose file `reduceCoverage` has written into the folder. */
export function* readCoverage(folder: string): Generator<readonly [part: string, Lines]> {
  for (const name of readdirSync(folder).filter((one) => one.endsWith('.json'))) {
    const stored: Record<string, string> = JSON.parse(readFileSync(join(folder, name), 'utf8'));
    const lines = Object.entries(stored).map(([file, text]) => [file, numbersIn(text)] as const);
    yield [decodeURIComponent(name.slice(0, -'.json'.length)), new Map(lines)];
  }
}

/** The number of lines of `src` that have code. */
export function countCodeLines(): number {
  const names = readdirSync(fileURLToPath(sourceUrl), { recursive: true, encoding: 'utf8' });
  return names
    .filter((name) => name.endsWith('.ts'))
    .reduce((sum, name) => sum + new Set(mapOf(name).lines).size, 0);
}

/** `1-3,7` */
export function rangesOf(numbers: ReadonlySet<number>): string {
  const firsts = [...numbers].filter((number) => !numbers.has(number - 1)).sort((a, b) => a - b);
  const ranges = firsts.map((first) => {
    let last = first;
    while (numbers.has(last + 1)) last++;
    return last === first ? `${first}` : `${first}-${last}`;
  });
  return ranges.join();
}

function numbersIn(ranges: string): Set<number> {
  const numbers = new Set<number>();
  for (const [, first, last = first] of ranges.matchAll(/(\d+)(?:-(\d+))?/g)) {
    for (let number = Number(first); number <= Number(last); number++) numbers.add(number);
  }
  return numbers;
}

function scriptsIn(path: string): readonly Profiler.ScriptCoverage[] {
  try {
    return JSON.parse(readFileSync(path, 'utf8')).result;
  } catch (error) {
    // Its process was killed while it wrote the file.
    if (error instanceof SyntaxError) return [];
    throw error;
  }
}

/** The character at `offsets[i]` of a file is in its line `lines[i]`. */
interface LineMap {
  readonly length: number;
  readonly offsets: readonly number[];
  readonly lines: readonly number[];
}

function linesRun(map: LineMap, functions: readonly Profiler.FunctionCoverage[]): Set<number> {
  // V8 lists an outer range before those inside it.
  const hasRun = new Uint8Array(map.length);
  for (const { startOffset, endOffset, count } of functions.flatMap(({ ranges }) => ranges)) {
    hasRun.fill(Math.min(count, 1), startOffset, endOffset);
  }
  const run = new Set(map.lines);
  map.lines.forEach((line, at) => {
    if (hasRun[map.offsets[at] ?? 0] === 0) run.delete(line);
  });
  return run;
}

const maps = new Map<string, LineMap>();

function mapOf(file: string): LineMap {
  return maps.getOrInsertComputed(file, () => readMap(fileURLToPath(sourceUrl + file)));
}

/** Keeps the positions where a word begins: types, comments and closing brackets are no code. */
function readMap(path: string): LineMap {
  // Node.js puts blanks in the place of types, so no position moves.
  const text = stripTypeScriptTypes(readFileSync(path, 'utf8'));
  const map = { length: text.length, offsets: [] as number[], lines: [] as number[] };
  let line = 1;
  for (const { 0: token, index } of text.matchAll(/\/\*[\s\S]*?\*\/|\/\/.*|\n|\w+/g)) {
    if (/^\w/.test(token)) {
      map.offsets.push(index);
      map.lines.push(line);
    }
    line += token.split('\n').length - 1;
  }
  return map;
}
