/**
 * The lines of `src` that each part runs, from V8's block coverage and the compiler's source maps.
 *
 * A line counts when one process or thread ran all of it, so `if (bad) throw error;` counts only
 * where it threw. Code that runs from `dist/bundle` does not count: the
 * engine's threads, and processes of the command line. Neither does a process that is killed.
 */
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import type { Profiler } from 'node:inspector';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** Numbers of lines, by the path of their file below `src`. */
export type Lines = Map<string, Set<number>>;

const compiledUrl = new URL('../../src/', import.meta.url).href;

/** Reduces the files of `NODE_V8_COVERAGE`, some megabytes for each thread, to one small file. */
export function reduceCoverage(rawFolder: string, folder: string, part: string): void {
  const lines: Lines = new Map();
  for (const name of existsSync(rawFolder) ? readdirSync(rawFolder) : []) {
    for (const { url, functions } of scriptsIn(join(rawFolder, name))) {
      if (!url.startsWith(compiledUrl) || !url.endsWith('.js')) continue;
      const file = url.slice(compiledUrl.length).replace(/\.js$/, '.ts');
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

/** The number of lines of `src` that compile to code. */
export function countCodeLines(): number {
  const names = readdirSync(fileURLToPath(compiledUrl), { recursive: true, encoding: 'utf8' });
  return names
    .filter((name) => name.endsWith('.js'))
    .reduce((sum, name) => sum + new Set(mapOf(name.replace(/\.js$/, '.ts')).lines).size, 0);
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

/** The character at `offsets[i]` of a compiled file comes from `lines[i]` of its source. */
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
  const path = fileURLToPath(compiledUrl + file.replace(/\.ts$/, '.js'));
  const map = maps.get(file) ?? readMap(path);
  maps.set(file, map);
  return map;
}

/** Keeps the positions where a word begins: comments and closing brackets are no code. */
function readMap(path: string): LineMap {
  const text = readFileSync(path, 'utf8');
  const { mappings }: { mappings: string } = JSON.parse(readFileSync(`${path}.map`, 'utf8'));
  const map = { length: text.length, offsets: [] as number[], lines: [] as number[] };
  let [lineStart, line] = [0, 1];
  for (const segments of mappings.split(';')) {
    let offset = lineStart;
    for (const segment of segments.split(',').filter((one) => one !== '')) {
      const [columns = 0, , lines = 0] = decodeSegment(segment);
      offset += columns;
      line += lines;
      if (!/[\w#'"`]/.test(text.charAt(offset))) continue;
      map.offsets.push(offset);
      map.lines.push(line);
    }
    lineStart = text.indexOf('\n', lineStart) + 1;
  }
  return map;
}

const base64 = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/';

/** Base64 VLQ: five bits a digit, lowest first; bit 5 continues a number, whose bit 0 is its sign. */
function decodeSegment(segment: string): number[] {
  const numbers: number[] = [];
  let [value, shift] = [0, 0];
  for (const character of segment) {
    const digit = base64.indexOf(character);
    value |= (digit & 31) << shift;
    shift += 5;
    if ((digit & 32) !== 0) continue;
    numbers.push((value & 1) === 0 ? value >> 1 : -(value >> 1));
    [value, shift] = [0, 0];
  }
  return numbers;
}
