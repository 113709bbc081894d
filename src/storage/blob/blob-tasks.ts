/** The tasks that compute threads run for blobs. */

import type { ReportWork } from '../../runtime/background/index.ts';
import { nodeClock, nodeFileSystem } from '../../runtime/io/index.ts';
import { loadCodingKernel, loadKernel } from '../../runtime/kernel/index.ts';
import { type Outcome, outcomeOf } from '../../runtime/pool/index.ts';
import { encodeStripes } from './encode-stripes.ts';
import { decompressToSlot } from './frames.ts';
import { checkArrived, joinStripe } from './join-stripe.ts';
import { readPieces } from './read-pieces.ts';
import { readBack, rebuildStripes, verifyFragments } from './rebuild-stripes.ts';
import { readScrubNote, writeScrubNote } from './scrub-note.ts';
import { scrubStripes } from './scrub-stripe.ts';
import { TaskContext, type TaskDeps } from './task-context.ts';

/** Argument and result of every task. */
export type BlobTasks = {
  [T in keyof typeof tasks]: {
    argument: Parameters<(typeof tasks)[T]>[0];
    result: ReturnType<(typeof tasks)[T]>;
  };
};

/** Runs tasks in compute threads, or inline. */
export interface BlobCompute {
  /** Useful number of concurrent tasks. Tasks that hang on a device hold up no others. */
  readonly threads: number;
  /** For tasks on the event loop; null if the coder is too slow for that. */
  loopDeps?(): TaskDeps | null;
  /**
   * `report` receives the time of a task that ran in a thread. Errors: THEMIS_OVERLOADED,
   * THEMIS_CLOSED, THEMIS_TASK_FAILED, and what the task throws.
   */
  run<T extends keyof BlobTasks>(
    task: T,
    argument: BlobTasks[T]['argument'],
    report?: ReportWork,
  ): Promise<BlobTasks[T]['result']>;
}

/** Kernels for the thread to load; undefined selects the best. */
export interface KernelNames {
  readonly kernel: string | undefined;
  readonly coder: string | undefined;
}

type AnyArgument = BlobTasks[keyof BlobTasks]['argument'];

/** The message to a compute thread. */
export interface BlobMessage {
  readonly task: keyof BlobTasks;
  readonly argument: { readonly names: KernelNames; readonly argument: AnyArgument };
}

/** The reply of a compute thread. */
export interface BlobReply<T> {
  readonly result: T;
  readonly workedMs: number;
}

const tasks = {
  'encode-stripes': encodeStripes,
  'decompress-frames': decompressToSlot,
  'scrub-stripes': scrubStripes,
  'read-back': readBack,
  'verify-fragments': verifyFragments,
  'rebuild-stripes': rebuildStripes,
  'read-scrub-note': readScrubNote,
  'write-scrub-note': writeScrubNote,
  'read-pieces': readPieces,
  'join-stripe': joinStripe,
  'check-arrived': checkArrived,
} satisfies Record<string, (argument: never, context: TaskContext) => unknown>;

/** Keyed by kernel names. */
const contexts = new Map<string, TaskContext>();
const clock = nodeClock();

/** Runs in a compute thread, on the real file system. Never rejects. */
export function runBlobTask({ task, argument }: BlobMessage): Promise<Outcome<BlobReply<unknown>>> {
  return outcomeOf(async () => {
    const compute = inlineCompute(threadContext(argument.names));
    const beganMs = clock.monotonicMs();
    const result = await compute.run(task, argument.argument);
    return { result, workedMs: clock.monotonicMs() - beganMs };
  });
}

function threadContext({ kernel: force, coder }: KernelNames): TaskContext {
  const name = `${force} ${coder}`;
  let context = contexts.get(name);
  if (context === undefined) {
    const { kernel } = loadKernel({ force });
    const coding = loadCodingKernel({ force: coder }).kernel;
    context = new TaskContext({ fileSystem: nodeFileSystem(), kernel, coding });
    contexts.set(name, context);
  }
  return context;
}

export function isBlobMessage(message: { readonly task: string }): message is BlobMessage {
  return Object.hasOwn(tasks, message.task);
}

/** Runs tasks synchronously in the calling thread. */
export function inlineCompute(context: TaskContext): BlobCompute {
  return {
    threads: 1,
    async run(task, argument) {
      // Types cannot express that `task` selects both the implementation and the argument.
      const implementation = tasks[task] as (argument: object, context: TaskContext) => never;
      return implementation(argument, context);
    },
  };
}
