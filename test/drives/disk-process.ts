/** Processes that use a disk until the power fails, or that look at what a power cut left. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { codeOf } from '../../src/runtime/base/index.ts';
import type { Disks } from './disk.ts';

/** Longer than any answer takes on a busy machine. */
const answerMsMax = 120_000;

export interface DiskJob<Job> {
  readonly disks: Disks;
  /** Takes the job as its first message, and answers once; later messages are failures. */
  readonly program: string;
  /** `path` is where the disk is mounted. */
  readonly jobAt: (path: string) => Job;
}

export interface Failure {
  readonly failure: string;
}

export interface CutOptions {
  readonly cuts: number;
  /** Longest time until the next image, when the process does not stop itself. */
  readonly nextMs: () => number;
  /** Whether a moment at which the process stopped is skipped. */
  readonly skips?: () => boolean;
  /** File that the process appends to at each acknowledgement. */
  readonly acknowledgements: string;
}

/**
 * Runs a job on `disk` and takes the images `cut-0`, `cut-1`, ... Returns the answer, and the
 * acknowledgements before each image.
 */
export async function cutPower<Job, Answer extends object>(
  job: DiskJob<Job>,
  { cuts, nextMs, skips = () => false, acknowledgements }: CutOptions,
): Promise<{ readonly answer: Answer; readonly acknowledged: readonly string[] }> {
  writeFileSync(acknowledgements, '');
  const disk = await job.disks.mount('disk');
  const child = start(job, disk.path);
  try {
    const answer = await answerOf<Answer>(child);
    if ('failure' in answer) throw new RangeError(answer.failure);
    let failure: string | null = null;
    child.on('message', (news: Failure) => {
      failure = news.failure;
    });
    const acknowledged: string[] = [];
    while (acknowledged.length < cuts) {
      await stopped(child, nextMs());
      if (failure !== null) throw new RangeError(`while it wrote: ${failure}`);
      if (!skips()) {
        await disk.copyTo(`cut-${acknowledged.length}`);
        acknowledged.push(readFileSync(acknowledgements, 'latin1'));
      }
      child.kill('SIGCONT');
    }
    return { answer, acknowledged };
  } finally {
    await end(child);
    await disk.unmount();
    rmSync(acknowledgements);
  }
}

/** Runs a job on an image until it has answered. */
export async function runOnImage<Job, Answer extends object>(
  job: DiskJob<Job>,
  image: string,
): Promise<Answer | Failure> {
  const disk = await job.disks.mount(image);
  const child = start(job, disk.path);
  try {
    return await answerOf<Answer>(child);
  } finally {
    await end(child);
    await disk.unmount();
  }
}

function start<Job>({ disks, program, jobAt }: DiskJob<Job>, path: string): ChildProcess {
  const [first = '', ...words] = disks.inside([process.execPath, program]);
  const child = spawn(first, words, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] });
  child.send(jobAt(path) as object);
  return child;
}

function answerOf<Answer>(child: ChildProcess): Promise<Answer | Failure> {
  return Promise.race([
    once(child, 'message').then(([message]) => message as Answer | Failure),
    once(child, 'exit').then(([code, signal]) => ({ failure: `it ended by ${signal ?? code}` })),
    setTimeout(answerMsMax, { failure: 'it does not answer' }, { ref: false }),
  ]);
}

async function end(child: ChildProcess): Promise<void> {
  if (hasEnded(child)) return;
  const ended = once(child, 'exit');
  child.kill('SIGKILL');
  await ended;
}

function hasEnded({ exitCode, signalCode }: ChildProcess): boolean {
  return exitCode !== null || signalCode !== null;
}

/** Waits until the process stops itself, or stops it after some time. */
async function stopped(child: ChildProcess, afterMs: number): Promise<void> {
  const stopAt = performance.now() + afterMs;
  while (!isStopped(child.pid)) {
    if (hasEnded(child)) throw new RangeError(`it ended by ${child.signalCode ?? child.exitCode}`);
    if (performance.now() >= stopAt) child.kill('SIGSTOP');
    await setTimeout(1);
  }
}

/** Whether all threads are, so that no system call is under way. */
function isStopped(pid = 0): boolean {
  const folder = `/proc/${pid}/task`;
  try {
    return readdirSync(folder).every((thread) => {
      const status = readFileSync(join(folder, thread, 'stat'), 'latin1');
      return status.slice(status.lastIndexOf(')') + 2).startsWith('T');
    });
  } catch (error) {
    // A thread, or the process, has just ended.
    if (codeOf(error) === 'ENOENT' || codeOf(error) === 'ESRCH') return false;
    throw error;
  }
}
