/**
 * Where a command writes: results to stdout, notes and errors to stderr.
 *
 * - Writing waits while the reader is slower, so a scan of any size needs little memory.
 * - A reader that goes away (`themis scan | head`) is no error: the write throws PipeClosed, the
 *   command unwinds and closes what it opened, and the exit code is 0.
 * - Colours and bars only on a terminal, never with NO_COLOR, `--no-color` or TERM=dumb.
 * - Control characters in text are escaped. Bytes reach a file or a pipe unchanged, and a terminal
 *   as escaped text.
 */
import { once } from 'node:events';
import type { Writable } from 'node:stream';
import { StringDecoder } from 'node:string_decoder';
import { codeOf } from '../../../runtime/base/index.ts';
import { escapedStyledText, escapedText } from './escapes.ts';
import { SpooledOutput, type SpoolOptions } from './spooled-output.ts';
import { createStyle } from './style.ts';

/**
 * Thrown by writes when stdout is closed. The handler of `tolerateBrokenPipe` has already reported
 * the reason, unless the reader simply exited.
 */
export class PipeClosed extends Error {}

export type Terminal = Readonly<ReturnType<typeof createTerminal>>;

/** The parts of a process that a terminal needs. */
export interface TerminalStreams {
  readonly stdout: Writable & { readonly isTTY?: boolean; readonly columns?: number };
  readonly stderr: Writable & { readonly isTTY?: boolean; readonly columns?: number };
  readonly env: Readonly<Record<string, string | undefined>>;
}

const unreadLogMax = 1024 * 1024;
const clearLine = `\r${String.fromCharCode(27)}[2K`;

export function createTerminal(streams: TerminalStreams, color: boolean) {
  const { stdout, stderr, env } = streams;
  const isDumb = env['TERM'] === 'dumb';
  const isTty = stdout.isTTY === true && !isDumb;
  const noColor = env['NO_COLOR'] !== undefined && env['NO_COLOR'] !== '';
  const isColored = color && isTty && !noColor;
  const escaped = isColored ? escapedStyledText : escapedText;
  const decoder = new StringDecoder();
  const shown = (data: string | Uint8Array): string | Uint8Array => {
    if (typeof data === 'string') return decoder.end() + escaped(data);
    return stdout.isTTY === true ? escapedText(decoder.write(data)) : data;
  };
  let spooled: SpooledOutput | null = null;
  return {
    isTty,
    /** Columns of the terminal; Infinity when there is none, because then nothing must be cut. */
    columns: isTty ? Math.max(20, stdout.columns ?? 80) : Number.POSITIVE_INFINITY,
    /** Columns for progress on stderr; 0 when stderr is no terminal: then nothing is drawn. */
    noteColumns: stderr.isTTY === true && !isDumb ? Math.max(20, stderr.columns ?? 80) : 0,
    style: createStyle(isColored),
    write: (data: string | Uint8Array) =>
      spooled?.write(shown(data)) ?? writeTo(stdout, shown(data)),
    /** Until `endSpooling`, `write` does not wait for a reader that has stalled. */
    startSpooling(options: SpoolOptions): void {
      spooled ??= new SpooledOutput((data) => writeTo(stdout, data), options);
    },
    async endSpooling(): Promise<void> {
      const ended = spooled;
      spooled = null;
      await ended?.flush();
    },
    /** Resolves when the system has the bytes: they arrive even if this process is then killed. */
    writeThrough: (data: string | Uint8Array) => writeThroughTo(stdout, shown(data)),
    /** Writes to stdout without waiting. Drops the text if the reader is gone, or far behind. */
    log(text: string): void {
      if (stdout.writable && stdout.writableLength < unreadLogMax) stdout.write(shown(text));
    },
    /** Writes to stderr at once; for notes and errors. */
    note(text: string): void {
      stderr.write(escaped(text));
    },
    /** Replaces the current line of stderr. Only if `noteColumns` is above 0. */
    redraw(line: string): void {
      stderr.write(clearLine + escaped(line));
    },
  };
}

async function writeTo(stream: Writable, data: string | Uint8Array): Promise<void> {
  if (stream.destroyed || !stream.writable) throw new PipeClosed();
  if (stream.write(data)) return;
  await once(stream, 'drain').catch(() => {
    throw new PipeClosed();
  });
}

async function writeThroughTo(stream: Writable, data: string | Uint8Array): Promise<void> {
  if (stream.destroyed || !stream.writable) throw new PipeClosed();
  return new Promise((resolve, reject) => {
    stream.write(data, (error) => {
      if (error === null || error === undefined) resolve();
      else reject(new PipeClosed());
    });
  });
}

/**
 * Keeps a broken pipe from ending the process with a stack. The next write sees it instead. Any
 * other failure of the stream is a failure of the command.
 */
export function tolerateBrokenPipe(stream: Writable, onFailure: (error: Error) => void): void {
  // Node adds a listener per thread, so a store may trigger the max-listeners warning.
  stream.setMaxListeners(0);
  stream.on('error', (error) => {
    if (codeOf(error) !== 'EPIPE') onFailure(error);
  });
}
