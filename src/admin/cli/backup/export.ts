/** themis export */
import { isThemisError } from '../../../base/index.js';
import type { Themis } from '../../../engine/index.js';
import type { CommandContext } from '../common/command.js';
import { rangeOf } from '../common/key-range.js';
import { asBytes, readStore, throwIfAborted } from '../common/with-store.js';
import { type EntryMarks, entryText, exportHeader } from './entry-line.js';

export async function run(context: CommandContext): Promise<void> {
  const { terminal, signal } = context;
  const range = rangeOf(context);
  await readStore(context, async (store) => {
    await terminal.write(`${JSON.stringify(exportHeader)}\n`);
    let entries = 0;
    for await (const line of lines(store, range)) {
      throwIfAborted(signal);
      if (!line.more) entries++;
      await terminal.write(line.text);
    }
    await terminal.write(`${JSON.stringify({ entries })}\n`);
  });
}

type TimedEntry = readonly [key: Uint8Array, value: Uint8Array | undefined, expiresMs?: number];

interface Line {
  readonly text: string;
  /** The value continues in the next line. */
  readonly more: boolean;
}

/** Large values are exported in parts, as they were when the export began. */
async function* lines(store: Themis, range: ReturnType<typeof rangeOf>): AsyncGenerator<Line> {
  const snapshot = store.snapshot();
  try {
    const options = { ...range, ...asBytes, snapshot, largeValues: false, expiries: true };
    const entries = store.iterator<Uint8Array, Uint8Array | undefined>(options);
    for await (const entry of entries) {
      const [key, value, expiresMs]: TimedEntry = entry;
      if (value !== undefined) yield { text: entryText(key, value, { expiresMs }), more: false };
      else yield* largeLines(key, store.getStream(key, { snapshot }), expiresMs);
    }
  } finally {
    await snapshot.close();
  }
}

async function* largeLines(
  key: Uint8Array,
  chunks: AsyncIterable<Uint8Array>,
  expiresMs: number | undefined,
): AsyncGenerator<Line> {
  let marks: EntryMarks = { expiresMs };
  let part: Buffer | null = null;
  try {
    for await (const chunk of chunks) {
      if (part !== null) {
        yield { text: entryText(key, part, { ...marks, more: true }), more: true };
        marks = {};
      }
      part = Buffer.from(chunk);
    }
  } catch (error) {
    // The key expired after it was listed.
    if (part === null && isThemisError(error, 'THEMIS_KEY_NOT_FOUND')) return;
    throw error;
  }
  yield { text: entryText(key, part ?? Buffer.alloc(0), marks), more: false };
}
