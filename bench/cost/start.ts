/**
 * Workload `start`: the processor time of whole processes that do little, as users run them. Each
 * program is paired with the least that does its job, and runs twice before it counts, which
 * creates its store and fills the code cache.
 */
import { execFile } from 'node:child_process';
import fs from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { performance } from 'node:perf_hooks';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { packageFolder } from '../../src/runtime/io/index.ts';
import {
  emptyResult,
  figure,
  inFolder,
  median,
  rowsOf,
  runInTurns,
  type SuiteOptions,
  type SuiteResult,
  sampleOfTimes,
} from '../harness/index.ts';

interface Program {
  readonly name: string;
  /** Its extension decides the kind of module. */
  readonly file: string;
  readonly text: string;
  readonly words?: readonly string[];
}

interface Comparison {
  readonly workload: string;
  readonly programs: readonly [own: Program, peer: Program];
  /** The limit of our processor time, as a multiple of the peer's. */
  readonly ratioMax: number;
}

const report = `process.on('exit', () => {
  const { user, system } = process.cpuUsage();
  process.getBuiltinModule('node:fs').writeSync(2, '\\n' + (user + system));
});`;

/** In this order: `themis get` and its peer read the stores that the first programs wrote. */
function comparisons(): Comparison[] {
  const entry = path.join(packageFolder, 'dist', 'bundle', 'index.js');
  const main = path.join(packageFolder, 'dist', 'bundle', 'admin', 'cli', 'main.js');
  const quoted = (file: string) => JSON.stringify(pathToFileURL(file).href);
  const level = `import level from ${quoted(createRequire(entry).resolve('classic-level'))};
    const db = new level.ClassicLevel('level');`;
  const themis = `import { open } from ${quoted(entry)}; const db = await open('themis');`;
  const put = "await db.put('key', 'value', { sync: true }); await db.close();";
  const get = "console.log(await db.get('key')); await db.close();";
  const command = {
    name: 'themis',
    file: 'command.cjs',
    text: `require(${JSON.stringify(main)});`,
  };
  const short = [
    { name: 'themis', file: 'themis.mjs', text: themis + put },
    { name: 'classic-level', file: 'level.mjs', text: level + put },
  ] as const;
  const read = [
    { ...command, words: ['get', 'key', '--dir', 'themis'] },
    { name: 'classic-level', file: 'level.mjs', text: level + get },
  ] as const;
  const version = [
    { ...command, words: ['--version'] },
    { name: 'empty Node.js', file: 'empty.cjs', text: '' },
  ] as const;
  return [
    { workload: 'short program', programs: short, ratioMax: 2 },
    { workload: 'themis get', programs: read, ratioMax: 2 },
    { workload: 'themis --version', programs: version, ratioMax: 1.5 },
  ];
}

export function measureStarts(options: SuiteOptions): Promise<SuiteResult> {
  return inFolder(options.folder, async (folder) => {
    const result = emptyResult();
    for (const { workload, programs, ratioMax } of comparisons()) {
      options.progress(`cost: ${workload}`);
      const contestants = programs.map((one) => ({ name: one.name, run: () => run(one, folder) }));
      const samples = await runInTurns(contestants, { rounds: options.rounds, warmupRounds: 2 });
      result.rows.push(...rowsOf({ workload, parameters: {}, samples, durability: () => 'sync' }));
      const [ownMs, peerMs] = programs.map(({ name }) => {
        return median((samples.get(name) ?? []).map((one) => one.cpuUsPerOperation / 1000));
      }) as [number, number];
      const isMet = ownMs <= ratioMax * peerMs;
      result.verdicts.push({
        grade: isMet ? 'PASS' : 'WARN',
        check: `${workload}: CPU`,
        measured: `${figure(ownMs)} ms; ${programs[1].name} ${figure(peerMs)} ms`,
        advice: isMet ? '' : `The limit is ${ratioMax} times as much.`,
      });
    }
    return result;
  });
}

async function run({ file, text, words = [] }: Program, cwd: string) {
  fs.writeFileSync(path.join(cwd, file), `${report}\n${text}`);
  const began = performance.now();
  const { stderr } = await promisify(execFile)(process.execPath, [file, ...words], { cwd });
  const cpuUsPerOperation = Number(stderr.split('\n').at(-1));
  return sampleOfTimes([(performance.now() - began) * 1000], { cpuUsPerOperation, rssMiB: 0 });
}
