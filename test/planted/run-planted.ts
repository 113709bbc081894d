/**
 * Plants one bug at a time into a copy of the sources and runs the test that must notice.
 * Nothing in src knows of it.
 */
import { spawn } from 'node:child_process';
import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { repository } from '../runner/execute.ts';

export interface PlantedBug {
  readonly name: string;
  /** Below the root of the repository. */
  readonly file: string;
  /** Occurs exactly once in the file. */
  readonly find: string;
  readonly replace: string;
  /** A test file, below that root. */
  readonly test: string;
  /** Argument that chooses the file's cases. Without it, only the expected test runs. */
  readonly filter?: string;
  /** The name, or a part of it, of the test that must fail. */
  readonly expects: string;
}

/** Something to be found, once, in a file, and what stands there instead. */
export interface Edit {
  readonly file: string;
  readonly find: string;
  readonly replace: string;
}

export interface PlantedResult {
  readonly bug: PlantedBug;
  /** Null when the bug was caught; else what went wrong. */
  readonly problem: string | null;
  /** The `THEMIS_TEST_SEED` that caught it; null for a test without seeds. */
  readonly seed: number | null;
  readonly seconds: number;
}

type Verdict = Pick<PlantedResult, 'problem' | 'seed'>;

export interface ScriptRun {
  readonly failed: boolean;
  readonly output: string;
}

const testSeconds = 240;
/** Seeds by the hundred take long on a machine that does other things, too. */
const seedsSeconds = 900;
/** Runs of a test that takes a seed. Any change of timing moves the seed that shows a bug. */
const testSeedsMax = 10;

export class Plantation {
  readonly #root = fs.mkdtempSync(path.join(os.tmpdir(), 'themis-planted-'));

  /** Copies the sources into a temporary folder. */
  constructor() {
    const filter = (name: string): boolean => !/(node_modules|\.pack)$/.test(name);
    for (const part of ['src', 'workers', 'test']) this.#copy(part, filter);
    // The command line of the tests, from the sources that get the edits.
    fs.mkdirSync(path.join(this.#root, 'dist/bundle/admin/cli'), { recursive: true });
    this.#write('dist/bundle/admin/cli/main.js', "import '../../../../src/tools/cli/main.ts';");
    for (const beside of ['node_modules', 'build', 'prebuilds', 'package.json', 'docs']) {
      const target = path.join(repository, beside);
      if (fs.existsSync(target)) fs.symlinkSync(target, path.join(this.#root, beside));
    }
  }

  /** Plants the bug, runs its test, and takes the bug out again. */
  async try(bug: PlantedBug): Promise<PlantedResult> {
    const began = performance.now();
    return { bug, ...(await this.#search(bug)), seconds: (performance.now() - began) / 1000 };
  }

  /** Threads start from their bundles, which is much faster; no edit reaches them any more. */
  useBundledThreads(): void {
    for (const part of ['dist/bundle/workers', 'dist/bundle/code-cache.cjs']) this.#copy(part);
  }

  /** Removes the copy. */
  remove(): void {
    fs.rmSync(this.#root, { recursive: true, force: true });
  }

  /** Runs a script while the edits are made; a text says why it cannot. */
  async runWith(
    edits: readonly Edit[],
    script: string,
    scriptArguments: readonly string[] = [],
    seed = 0,
  ): Promise<ScriptRun | string> {
    const changed = edited(this.#root, edits);
    if (typeof changed === 'string') return changed;
    const sources = [...changed.keys()].map((file) => [file, this.#read(file)] as const);
    try {
      for (const [file, text] of changed) this.#write(file, text);
      return await this.#run(script, scriptArguments, seed);
    } finally {
      for (const [file, text] of sources) this.#write(file, text);
    }
  }

  #copy(part: string, filter = (_: string) => true): void {
    const [from, to] = [path.join(repository, part), path.join(this.#root, part)];
    fs.cpSync(from, to, { recursive: true, filter });
  }

  #read(file: string): string {
    return fs.readFileSync(path.join(this.#root, file), 'utf8');
  }

  #write(file: string, text: string): void {
    fs.writeFileSync(path.join(this.#root, file), text);
  }

  /** Tries one seed after the other, until the expected test fails with the bug and not without. */
  async #search(bug: PlantedBug): Promise<Verdict> {
    const { test, expects } = bug;
    const filter = bug.filter === undefined ? [] : [bug.filter];
    const narrowing = bug.filter === undefined ? this.#onlyExpected(bug) : [];
    let problem = `it survived ${test}`;
    for (let seed = 0; seed < testSeedsMax; seed++) {
      const run = await this.runWith([bug, ...narrowing], test, filter, seed);
      if (typeof run === 'string') return { problem: run, seed: null };
      const takesSeed = run.output.includes('THEMIS_TEST_SEED=');
      if (failuresIn(run.output).some((name) => name.includes(expects))) {
        const control = await this.runWith(narrowing, test, filter, seed);
        return { problem: whyUnsound(test, control), seed: takesSeed ? seed : null };
      }
      if (run.failed) problem = `${test} failed, but not "${expects}": ${run.output.slice(-1500)}`;
      if (!takesSeed) break;
    }
    return { problem, seed: null };
  }

  /** The other tests of a file can take minutes, and decide nothing. */
  #onlyExpected({ test, expects }: PlantedBug): Edit[] {
    const url = new URL('./expected-test.ts', import.meta.url);
    url.searchParams.set('name', expects);
    const edit = { find: "from 'uvu'", replace: `from ${JSON.stringify(url)}` };
    // `testIf` and `testAddon` register their tests from a file of their own.
    return [test, 'test/runner/skip.ts'].map((file) => ({ file, ...edit }));
  }

  #run(script: string, scriptArguments: readonly string[], seed: number): Promise<ScriptRun> {
    const cache = path.join(this.#root, 'compile-cache');
    return new Promise((resolve, reject) => {
      const child = spawn(process.execPath, [path.join(this.#root, script), ...scriptArguments], {
        cwd: this.#root,
        env: { ...process.env, NODE_COMPILE_CACHE: cache, THEMIS_TEST_SEED: `${seed}` },
        timeout: (scriptArguments.length > 0 ? seedsSeconds : testSeconds) * 1000,
        killSignal: 'SIGKILL',
      });
      let output = '';
      child.stdout.on('data', (text) => (output += text));
      child.stderr.on('data', (text) => (output += text));
      child.on('error', reject);
      child.on('close', (code) => resolve({ failed: code !== 0, output }));
    });
  }
}

/** The files below `folder` with the edits made, or why one edit has no single place. */
export function edited(folder: string, edits: readonly Edit[]): Map<string, string> | string {
  const changed = new Map<string, string>();
  for (const { file, find, replace } of edits) {
    if (!fs.existsSync(path.join(folder, file))) return `its file is gone: ${file}`;
    const source = changed.get(file) ?? fs.readFileSync(path.join(folder, file), 'utf8');
    const found = source.split(find).length - 1;
    if (found !== 1) return `its place occurs ${found} times in ${file}: ${find}`;
    changed.set(
      file,
      source.replace(find, () => replace),
    );
  }
  return changed;
}

/** Null if the run without the bug has passed. */
function whyUnsound(test: string, run: ScriptRun | string): string | null {
  if (typeof run === 'string') return run;
  return run.failed ? `${test} fails without it: ${run.output.slice(-1500)}` : null;
}

/** Names of failed tests in uvu's output: `FAIL  "name"`, perhaps with a suite before it. */
function failuresIn(output: string): string[] {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: uvu colours its output
  const plain = output.replaceAll(/\u001b\[\d+m/g, '');
  return [...plain.matchAll(/FAIL .*?"(.*)"/g)].map((match) => match[1] ?? '');
}
