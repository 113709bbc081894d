/**
 * Runs one part with a process group and a temporary folder of its own, and reads what it printed.
 *
 * Output goes to a file, not a pipe: nothing is lost when the process exits or is killed, and a
 * grandchild that keeps the descriptor open cannot hold up the runner.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  closeSync,
  mkdtempSync,
  openSync,
  readFileSync,
  realpathSync,
  statSync,
} from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { messageOf, must } from '../../src/runtime/base/index.ts';
import { isWindows } from '../../src/runtime/io/files/windows-files.ts';
import { withoutCloud } from '../fixtures/without-cloud.ts';
import { type Counts, noCounts, readCounts, readScriptCounts } from './counts.ts';
import { reduceCoverage } from './coverage.ts';
import type { Part, PartResult } from './part.ts';
import { endTree, lowerPriority, signalGroup, statOf, unmountBelow } from './processes.ts';

export interface RunSettings {
  /**
   * Null: ten times the expected duration of the part, and at least six minutes. Beside two busy
   * processes a core, a part of the background worker gets a seventh of one.
   */
  readonly timeoutSeconds: number | null;
  /** How long a process may live on after its last test passed. */
  readonly teardownSeconds: number;
  /** The folder that receives the lines that each part runs, or null. */
  readonly coverage: string | null;
  /** Cuts off the parts that are running. */
  readonly stop: AbortSignal;
}

export const repository = fileURLToPath(new URL('../../', import.meta.url));

const checkingFolders = ['test/', 'bench/'].map((name) => `${pathToFileURL(repository)}${name}`);

/** Keeps the sources without their types, which halves the start of a test. */
const compileCache = join(repository, 'build', 'compile-cache');

/** What a test may see of the environment; everything else would make it depend on the caller. */
const inherited =
  /^(PATH|HOME|TMPDIR|TEMP|TMP|SystemRoot|LANG|LC_\w+|TZ|CI|(HTTPS?|NO)_PROXY|npm_config_(cafile|registry|cache|userconfig|globalconfig))$/i;

export function childEnvironment(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const kept = Object.entries(env).filter(([name]) => inherited.test(name));
  // Only npm needs further CAs, and parsing them triples the start of every Node.js process.
  const { NODE_EXTRA_CA_CERTS: cafile } = env;
  const forNpm = cafile === undefined ? {} : { npm_config_cafile: cafile };
  return { ...forNpm, ...Object.fromEntries(kept), ...withoutCloud, NO_COLOR: '1' };
}

/** With `othersDone`, the part has a lower priority, and its time limit counts from then. */
export async function runPart(
  part: Part,
  settings: RunSettings,
  othersDone: Promise<unknown> | null,
): Promise<PartResult> {
  // The name is short because the paths of sockets below it are limited to about 100 bytes.
  // The usual folder of macOS takes half of them. On Windows, `native` expands names like RUNNER~1.
  const parent = process.platform === 'darwin' ? '/tmp' : tmpdir();
  const folder = realpathSync.native(mkdtempSync(join(parent, 'th-')));
  // Some tests run programs as another user.
  chmodSync(folder, 0o1777);
  try {
    const result = await runIn(folder, part, settings, othersDone);
    if (settings.coverage !== null && result.verdict === 'passed') {
      reduceCoverage(join(folder, 'coverage'), settings.coverage, part.name);
    }
    return result;
  } finally {
    unmountBelow(folder);
    // An error here must not end the runner while other parts run.
    await rm(folder, { recursive: true, force: true, maxRetries: 5 }).catch((error) => {
      console.log(`${part.name} leaves ${folder} behind: ${messageOf(error)}`);
    });
  }
}

async function runIn(
  folder: string,
  part: Part,
  settings: RunSettings,
  othersDone: Promise<unknown> | null,
): Promise<PartResult> {
  const outputPath = join(folder, 'output');
  const descriptor = openSync(outputPath, 'w');
  const [program = '', ...words] = part.command;
  const env: NodeJS.ProcessEnv = { ...childEnvironment(process.env), ...part.env };
  env[isWindows ? 'TEMP' : 'TMPDIR'] = folder;
  // V8 does not count the blocks of cached code.
  if (settings.coverage === null) env['NODE_COMPILE_CACHE'] = compileCache;
  else env['NODE_V8_COVERAGE'] = join(folder, 'coverage');
  const child = spawn(program, words, {
    stdio: ['ignore', descriptor, descriptor],
    detached: !isWindows,
    cwd: repository,
    env,
  });
  closeSync(descriptor);
  await once(child, 'spawn');
  const pid = must(child.pid, 'it has started');
  if (othersDone !== null) lowerPriority(pid);
  const watch = new Watch(pid, part, outputPath, settings, othersDone);
  const [code, signal] = await once(child, 'exit');
  const { killed, seconds } = await watch.end();
  signalGroup(pid, 'SIGKILL');
  const output = readFileSync(outputPath, 'utf8');
  if (killed === 'cut') {
    return { part, verdict: 'cut', counts: noCounts, seconds, output, fault: null };
  }
  const isClean = killed === null && code === 0;
  const counts = part.kind === 'tests' ? readCounts(output) : readScriptCounts(output, isClean);
  const fault =
    killed === null
      ? (faultOf(code, signal, counts) ?? failedAssertionOf(part, output))
      : `${killed}, killed`;
  const failed = counts.failed + (fault === null ? 0 : 1);
  const verdict = failed > 0 ? 'failed' : 'passed';
  return { part, verdict, counts: { ...counts, failed }, seconds, output, fault };
}

function faultOf(code: number | null, signal: string | null, counts: Counts): string | null {
  if (counts.failed > 0) return null;
  if (signal !== null) return `ended by ${signal}`;
  if (code !== 0) return `exit code ${code}`;
  return counts.defect;
}

/** A caught assertion leaves only its warning, and the tests of the part may well pass. */
function failedAssertionOf({ failsAssertions }: Part, output: string): string | null {
  if (failsAssertions === true) return null;
  for (const warning of output.split('[THEMIS_ASSERTION] ThemisWarning: ').slice(1)) {
    const [message = '', ...lines] = warning.split('\n');
    const caller = lines.find((line) => /^ +at (?!(defect|assert|must|unreachable) )/.test(line));
    // Fixtures and benchmarks use the same functions for checks of their own.
    if (!checkingFolders.some((folder) => caller?.includes(folder))) return message;
  }
  return null;
}

/** Times a running part, and kills it when it hangs or the run stops. */
class Watch {
  readonly #startedMs = performance.now();
  readonly #interval: NodeJS.Timeout;
  /** Null until the other workers are idle. */
  #limitedFromMs: number | null = null;
  #processorSeconds: number | null = null;
  #output = { bytes: 0, sinceMs: this.#startedMs };
  #killing: { readonly why: string; readonly done: Promise<void> } | null = null;

  constructor(
    pid: number,
    part: Part,
    outputPath: string,
    settings: RunSettings,
    othersDone: Promise<unknown> | null,
  ) {
    void Promise.allSettled([othersDone]).then(() => {
      this.#limitedFromMs = performance.now();
    });
    this.#interval = setInterval(() => {
      if (othersDone !== null) {
        this.#processorSeconds = statOf(pid)?.processorSeconds ?? this.#processorSeconds;
      }
      const why = this.#killing === null ? this.#whyKill(part, outputPath, settings) : null;
      if (why !== null) this.#killing = { why, done: endTree(pid) };
    }, 200);
  }

  /** `killed` is `cut`, the limit that the part exceeded, or null. */
  async end(): Promise<{ readonly killed: string | null; readonly seconds: number }> {
    clearInterval(this.#interval);
    const seconds = this.#processorSeconds ?? secondsSince(this.#startedMs);
    await this.#killing?.done;
    return { killed: this.#killing?.why ?? null, seconds };
  }

  #whyKill(part: Part, outputPath: string, settings: RunSettings): string | null {
    if (settings.stop.aborted) return 'cut';
    const limit = settings.timeoutSeconds ?? Math.max(360, 10 * part.seconds);
    const fromMs = this.#limitedFromMs;
    if (fromMs !== null && secondsSince(fromMs) > limit) return `no end after ${limit} s`;
    const bytes = statSync(outputPath).size;
    if (bytes !== this.#output.bytes) this.#output = { bytes, sinceMs: performance.now() };
    if (fromMs === null || part.kind !== 'tests') return null;
    const { teardownSeconds } = settings;
    if (secondsSince(Math.max(fromMs, this.#output.sinceMs)) < teardownSeconds) return null;
    const { defect, failed, passed } = readCounts(readFileSync(outputPath, 'utf8'));
    const isDone = defect === null && failed === 0 && passed > 0;
    return isDone ? `no end ${teardownSeconds} s after its last test` : null;
  }
}

function secondsSince(ms: number): number {
  return (performance.now() - ms) / 1000;
}
