/** Runs the real program, as it is shipped, in a process of its own. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { Readable } from 'node:stream';
import { fileURLToPath } from 'node:url';
import { withoutCloud } from '../../fixtures/without-cloud.ts';

export const program = fileURLToPath(
  new URL('../../../dist/bundle/admin/cli/main.js', import.meta.url),
);

export interface CliResult {
  readonly exit: number | null;
  readonly out: string;
  readonly outBytes: Buffer;
  readonly err: string;
}

export interface CliOptions {
  readonly cwd: string;
  readonly env?: Readonly<Record<string, string>>;
  readonly stdin?: string | Buffer | Readable;
  /** A descriptor that takes the output; absent: the result has it. */
  readonly stdout?: number;
  readonly stderr?: number;
}

/**
 * Variables of the person who runs the tests must not decide what they see. Small segments, because
 * each open of a new folder fills some of them with zeros.
 */
function cleanEnvironment(extra: Readonly<Record<string, string>>): NodeJS.ProcessEnv {
  const own = Object.entries(process.env).filter(([name]) => !name.startsWith('THEMIS_'));
  return { ...Object.fromEntries(own), ...withoutCloud, THEMIS_SEGMENT_BYTES: '8MiB', ...extra };
}

export function startCli(words: readonly string[], options: CliOptions): ChildProcess {
  const stdin = options.stdin === undefined ? 'ignore' : 'pipe';
  const child = spawn(process.execPath, [program, ...words], {
    cwd: options.cwd,
    env: cleanEnvironment(options.env ?? {}),
    stdio: [stdin, options.stdout ?? 'pipe', options.stderr ?? 'pipe'],
  });
  if (options.stdin instanceof Readable && child.stdin) options.stdin.pipe(child.stdin);
  else child.stdin?.end(options.stdin);
  return child;
}

export async function runCli(words: readonly string[], options: CliOptions): Promise<CliResult> {
  return finished(startCli(words, options));
}

export async function finished(child: ChildProcess): Promise<CliResult> {
  const out: Buffer[] = [];
  const err: Buffer[] = [];
  child.stdout?.on('data', (chunk: Buffer) => out.push(chunk));
  child.stderr?.on('data', (chunk: Buffer) => err.push(chunk));
  await once(child, 'close');
  const outBytes = Buffer.concat(out);
  return {
    exit: child.exitCode,
    out: outBytes.toString('utf8'),
    outBytes,
    err: Buffer.concat(err).toString('utf8'),
  };
}
