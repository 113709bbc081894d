/** Sources of values that are too long for memory: a file or stdin, in chunks. */
import { MiB, untilAborted, usageError } from '../../../runtime/base/index.ts';
import { absolute, type CliContext } from './command.ts';
import { throwIfAborted } from './with-store.ts';

const chunkBytes = 1 * MiB;

export interface ValueInput {
  /** Length in bytes, if known in advance. */
  readonly bytes: number | null;
  /** Can be iterated once. A chunk is valid until the next one is requested. */
  readonly chunks: AsyncIterable<Uint8Array>;
}

/** A file, checked before anything is opened. `what` names it in messages. */
export function fileSource(context: CliContext, file: string, what: string): ValueInput {
  const { fileSystem } = context.environment;
  const path = absolute(context, file);
  const found = fileSystem.stat(path);
  if (found === null) throw usageError(`${what} ${path} does not exist`);
  if (found.kind === 'directory') {
    throw usageError(`${what} ${path} is a folder; give one file`);
  }
  // The length of pipes and the like is unknown.
  const bytes = found.kind === 'file' && found.bytes > 0 ? found.bytes : null;
  return { bytes, chunks: readChunks(context, path) };
}

/** Reads stdin. Throws THEMIS_USAGE with the message `needed` if stdin cannot supply input. */
export function stdinSource(context: CliContext, needed: string): ValueInput {
  const { hasInput, stdin } = context.environment;
  if (!hasInput()) throw usageError(needed);
  return { bytes: null, chunks: untilSignal(context.signal, stdin) };
}

/**
 * Throws THEMIS_ABORTED as soon as the command is interrupted. The producer may exit then too, so
 * the end of its output does not mean that the value is complete.
 */
async function* untilSignal(
  signal: AbortSignal,
  source: CliContext['environment']['stdin'],
): AsyncGenerator<Uint8Array> {
  const iterator = source[Symbol.asyncIterator]();
  try {
    for (;;) {
      const { done, value } = await untilAborted(signal, iterator.next());
      throwIfAborted(signal);
      if (done === true) return;
      yield value;
    }
  } finally {
    // An open pipe that is no longer read must not keep the process alive.
    source.destroy?.();
  }
}

/** Reads until the end, not until the size that the system reported: files grow and shrink. */
async function* readChunks(
  { environment, signal }: CliContext,
  path: string,
): AsyncGenerator<Uint8Array> {
  const handle = environment.fileSystem.open(path, { access: 'read' });
  const buffer = new Uint8Array(chunkBytes);
  try {
    for (let position = 0; ;) {
      throwIfAborted(signal);
      const count = handle.read(buffer, 0, buffer.length, position);
      if (count === 0) return;
      yield buffer.subarray(0, count);
      position += count;
    }
  } finally {
    handle.close();
  }
}
