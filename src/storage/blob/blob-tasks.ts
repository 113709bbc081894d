/** The tasks that compute threads run for blobs. */

import { nodeFileSystem } from '../../runtime/io/index.js';
import { loadCodingKernel, loadKernel } from '../../runtime/kernel/index.js';
import { type Outcome, outcomeOf } from '../../runtime/pool/index.js';
import type { FragmentRead } from '../device/index.js';
import { type EncodeArgument, encodeStripes } from './encode-stripes.js';
import {
  type CheckArgument,
  checkArrived,
  type JoinArgument,
  type JoinResult,
  joinStripe,
} from './join-stripe.js';
import { type PieceResult, type ReadArgument, readPieces } from './read-pieces.js';
import {
  type ReadBackArgument,
  type RebuildArgument,
  readBack,
  rebuildStripes,
  type StripeRebuild,
  type VerifyArgument,
  verifyFragments,
} from './rebuild-stripes.js';
import {
  readScrubNote,
  type ScrubNote,
  type ScrubNoteLocation,
  writeScrubNote,
} from './scrub-note.js';
import { type StripeCheck, type StripeToCheck, scrubStripe } from './scrub-stripe.js';
import { TaskContext } from './task-context.js';

export interface BlobTasks {
  'encode-stripes': { argument: EncodeArgument; result: Uint32Array };
  'scrub-stripe': { argument: StripeToCheck; result: StripeCheck };
  'read-back': { argument: ReadBackArgument; result: FragmentRead[] };
  'verify-fragments': { argument: VerifyArgument; result: FragmentRead[] };
  'rebuild-stripes': { argument: RebuildArgument; result: StripeRebuild[] };
  'read-scrub-note': { argument: ScrubNoteLocation; result: ScrubNote | null };
  'write-scrub-note': { argument: { place: ScrubNoteLocation; note: ScrubNote }; result: null };
  'read-pieces': { argument: ReadArgument; result: PieceResult[] };
  'join-stripe': { argument: JoinArgument; result: JoinResult };
  'check-arrived': { argument: CheckArgument; result: string | null };
}

/** Runs tasks in compute threads, or inline. */
export interface BlobCompute {
  /** Useful number of concurrent tasks. One more must be able to run while all of these hang. */
  readonly threads: number;
  /** Errors: THEMIS_OVERLOADED, THEMIS_CLOSED, THEMIS_TASK_FAILED, and what the task throws. */
  run<T extends keyof BlobTasks>(
    task: T,
    argument: BlobTasks[T]['argument'],
  ): Promise<BlobTasks[T]['result']>;
}

export interface BlobTask {
  readonly task: keyof BlobTasks;
  readonly argument: BlobTasks[keyof BlobTasks]['argument'];
}

/** Kernels for the thread to load; undefined selects the best. */
export interface KernelNames {
  readonly kernel: string | undefined;
  readonly coder: string | undefined;
}

/** The message to a compute thread. */
export interface BlobMessage {
  readonly task: keyof BlobTasks;
  readonly argument: { readonly names: KernelNames; readonly argument: BlobTask['argument'] };
}

type BlobTaskTable = {
  readonly [T in keyof BlobTasks]: (
    argument: BlobTasks[T]['argument'],
    context: TaskContext,
  ) => BlobTasks[T]['result'];
};

const tasks: BlobTaskTable = {
  'encode-stripes': encodeStripes,
  'scrub-stripe': scrubStripe,
  'read-back': readBack,
  'verify-fragments': verifyFragments,
  'rebuild-stripes': rebuildStripes,
  'read-scrub-note': readScrubNote,
  'write-scrub-note': writeScrubNote,
  'read-pieces': readPieces,
  'join-stripe': joinStripe,
  'check-arrived': checkArrived,
};

/** Never rejects. */
export function runBlobTaskOn(
  { task, argument }: BlobTask,
  context: TaskContext,
): Promise<Outcome<unknown>> {
  const implementation = tasks[task] as (argument: object, context: TaskContext) => unknown;
  return outcomeOf(() => implementation(argument, context));
}

/** Keyed by kernel names. */
const contexts = new Map<string, TaskContext>();

/** Runs in a compute thread, on the real file system. */
export async function runBlobTask({ task, argument }: BlobMessage): Promise<Outcome<unknown>> {
  const context = await outcomeOf(() => threadContext(argument.names));
  if (context.kind !== 'ok') return context;
  return runBlobTaskOn({ task, argument: argument.argument }, context.value);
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
