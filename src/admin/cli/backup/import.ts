/** themis import [file] */
import { isThemisError, KiB, ThemisError } from '../../../base/index.js';
import { limits } from '../../../config/index.js';
import type { Themis } from '../../../engine/index.js';
import type { Answer, CommandContext } from '../common/command.js';
import { fileSource, stdinSource } from '../common/value-source.js';
import { asBytes, throwIfAborted, withStore } from '../common/with-store.js';
import { plural } from '../text/units-text.js';
import { type EntryLine, parseEntryLine } from './entry-line.js';
import { type TextLine, textLines } from './text-lines.js';

/** A value in base64, its key, and the JSON around them. */
const lineBytesMax = Math.ceil((limits.valueBytesMax * 4) / 3) + 64 * KiB;
/** Bytes of one write batch. */
const batchBytes = 256 * KiB;
const batchEntries = 1_000;

type ImportedEntry = Extract<EntryLine, { kind: 'entry' }>;

export async function run(context: CommandContext): Promise<Answer> {
  const { words, terminal } = context;
  const needed = 'lines are needed: name a file, or pipe them in';
  const [file] = words;
  const source =
    file === undefined ? stdinSource(context, needed) : fileSource(context, file, 'the file');
  const store = (opened: Themis): Promise<number> => {
    const importer = new Importer(opened, textLines(source.chunks, lineBytesMax));
    return importer.run(context.signal);
  };
  const entries = await withStore(context, store, { createIfMissing: true });
  const text = terminal.isTty ? `stored ${plural(entries, 'entry', 'entries')}` : null;
  return { value: { entries }, isLine: true, text };
}

class Importer {
  readonly #store: Themis;
  readonly #lines: AsyncGenerator<TextLine>;
  #batch: { type: 'put'; key: Buffer; value: Buffer; expiresMs: number | undefined }[] = [];
  #batchBytes = 0;
  #entries = 0;
  #line = 0;

  constructor(store: Themis, lines: AsyncGenerator<TextLine>) {
    this.#store = store;
    this.#lines = lines;
  }

  /** Resolves to the number of entries stored. On a failure, stores the entries before it. */
  async run(signal: AbortSignal): Promise<number> {
    try {
      await this.#storeAll(signal);
    } catch (error) {
      await this.#flush();
      throw this.#located(error);
    }
    return this.#entries;
  }

  async #storeAll(signal: AbortSignal): Promise<void> {
    let [isExport, isEnded] = [false, false];
    for (let line = await this.#next(); line !== null; line = await this.#next()) {
      throwIfAborted(signal);
      if (isEnded) throw new ThemisError('THEMIS_USAGE', 'follows the end of the export');
      if (line.kind === 'entry') await this.#add(line);
      else if (line.kind === 'header') isExport = true;
      else isEnded = this.#checkedEnd(line.entries);
    }
    if (isExport && !isEnded) {
      throw new ThemisError(
        'THEMIS_USAGE',
        'is the last one, but the export went on: it is cut off',
      );
    }
    if (this.#line === 0) {
      const message = 'the input is empty; if it comes from a command, that may have failed';
      throw new ThemisError('THEMIS_USAGE', message);
    }
    await this.#flush();
  }

  async #next(): Promise<EntryLine | null> {
    const { done, value } = await this.#lines.next();
    if (done === true) return null;
    this.#line = value.number;
    if (value.kind === 'unreadable') throw new ThemisError('THEMIS_USAGE', value.fault);
    return parseEntryLine(value.text);
  }

  #checkedEnd(entries: number): true {
    if (entries === this.#entries) return true;
    const message = `says that there are ${entries} entries, but ${this.#entries} came: some are missing`;
    throw new ThemisError('THEMIS_USAGE', message);
  }

  async #add(entry: ImportedEntry): Promise<void> {
    const { key, value, expiresMs } = entry;
    // A batch would put large values into the log of a cluster.
    if (entry.more || value.length > batchBytes) {
      await this.#flush();
      await this.#store.putStream(key, this.#parts(entry), { expiresMs });
    } else {
      this.#batch.push({ type: 'put', key, value, expiresMs });
      this.#batchBytes += key.length + value.length;
    }
    this.#entries++;
    if (this.#batchBytes >= batchBytes || this.#batch.length >= batchEntries) await this.#flush();
  }

  /** A long value: its first part, and those in the lines that follow. */
  async *#parts(first: ImportedEntry): AsyncGenerator<Uint8Array> {
    let part = first;
    yield part.value;
    while (part.more) {
      const next = await this.#next();
      if (next?.kind !== 'entry' || !next.key.equals(first.key)) {
        throw new ThemisError('THEMIS_USAGE', 'does not go on with the value of the line before');
      }
      part = next;
      yield part.value;
    }
  }

  async #flush(): Promise<void> {
    const batch = this.#batch;
    this.#batch = [];
    this.#batchBytes = 0;
    if (batch.length > 0) await this.#store.batch<Buffer, Buffer>(batch, asBytes);
  }

  #located(error: unknown): unknown {
    const isLine =
      isThemisError(error, 'THEMIS_USAGE') || isThemisError(error, 'THEMIS_FORMAT_NEWER');
    if (!isLine || this.#line === 0) return error;
    const count = plural(this.#entries, 'entry', 'entries');
    const stored = `${count} before it ${this.#entries === 1 ? 'is' : 'are'} stored`;
    return new ThemisError(error.code, `line ${this.#line} ${error.message}; ${stored}`, error);
  }
}
