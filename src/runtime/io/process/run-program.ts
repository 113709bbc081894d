/** Runs other programs, for a bounded time and with bounded output. */
import { spawn } from 'node:child_process';
import { accessSync, constants, statSync } from 'node:fs';
import type { Socket } from 'node:net';
import { delimiter, resolve } from 'node:path';
import { limits, searchPath } from '../../config/index.ts';

export type ProgramEnd =
  /** `output`: the end of what it printed on both streams. */
  | { readonly kind: 'exited'; readonly code: number; readonly output: string }
  | { readonly kind: 'failed'; readonly why: string; readonly output?: string };

/** Never rejects. Until the program exits, `signal` kills it and all that it has started. */
export type RunProgram = (input: string, signal: AbortSignal) => Promise<ProgramEnd>;

/** The absolute path of an executable file, or null. Services often lack sbin in their PATH. */
export function findProgram(name: string): string | null {
  const folders = [...searchPath().split(delimiter), '/usr/sbin', '/sbin'];
  const paths = name.includes('/')
    ? [resolve(name)]
    : folders.filter((folder) => folder !== '').map((folder) => resolve(folder, name));
  return paths.find(isExecutable) ?? null;
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return statSync(path).isFile();
  } catch {
    // Missing, or not permitted.
    return false;
  }
}

/**
 * Kills a process group if this process exits, even by SIGKILL, before it calls the returned
 * function. A guard shell detects the exit as the end of its input.
 */
function guardGroup(pid: number): () => void {
  const script = 'read line || kill -s KILL -- "-$0"';
  const guard = spawn('/bin/sh', ['-c', script, `${pid}`], {
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  // Without a shell the program runs unguarded.
  for (const source of [guard, guard.stdin]) source?.on('error', () => undefined);
  return () => guard.stdin?.end('\n');
}

/** The program gets no arguments and no shell, and ends with this process. */
export function programAt(path: string): RunProgram {
  return (input, signal) => {
    return new Promise<ProgramEnd>((end) => {
      signal.throwIfAborted();
      // A process group of its own, so that one signal reaches its children, too.
      const child = spawn(path, [], { detached: true });
      if (child.pid !== undefined) child.once('exit', guardGroup(child.pid));
      const kill = (): void => {
        end({ kind: 'failed', why: 'was killed', output: output.trim() });
        try {
          if (child.pid !== undefined) process.kill(-child.pid, 'SIGKILL');
        } catch {
          // The group has just exited, or belongs to another user by now.
          child.kill('SIGKILL');
        }
      };
      let output = '';
      signal.addEventListener('abort', kill, { once: true });
      child.on('error', ({ message }) =>
        end({ kind: 'failed', why: `did not start (${message})` }),
      );
      child.once('exit', (code, killedBy) => {
        signal.removeEventListener('abort', kill);
        const report = (): void => {
          clearTimeout(timer);
          for (const stream of [child.stdout, child.stderr]) (stream as Socket).unref();
          if (code === null)
            end({ kind: 'failed', why: `ended by ${killedBy}`, output: output.trim() });
          else end({ kind: 'exited', code, output: output.trim() });
        };
        // A child that stays, such as a master of ssh, keeps the streams open.
        const timer = setTimeout(report, limits.programOutputMs);
        child.once('close', report);
      });
      for (const stream of [child.stdout, child.stderr]) {
        stream.setEncoding('utf8').on('data', (text: string) => {
          output = (output + text).slice(-limits.programOutputMax);
        });
      }
      // A program may exit without reading its input.
      child.stdin.on('error', () => undefined).end(input);
    }).catch((error: Error) => ({ kind: 'failed', why: `did not start (${error.message})` }));
  };
}
