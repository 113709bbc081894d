/** themis import [file]: stores entries from lines of JSON. */

import { storeOf, type Themis } from '../../../api/database/index.ts';
import {
  placeOf,
  prefixOfApplication,
  readDefinitions,
} from '../../../modules/collection/index.ts';
import {
  isThemisError,
  KiB,
  plural,
  ThemisError,
  usageError,
} from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { type OutageDeps, repeated } from '../../../store/backup/index.ts';
import { inFittingBatches } from '../../../store/writes/index.ts';
import type { Answer, CliContext } from '../common/command.ts';
import { fileSource, stdinSource } from '../common/value-source.ts';
import { asBytes, throwIfAborted, withStore } from '../common/with-store.ts';
import { type EntryLine, parseEntryLine, wrong } from './entry-line.ts';
import { ImportProgress } from './import-progress.ts';
import { type TextLine, textLines } from './text-lines.ts';

/** A value in base64, its key, and the JSON around them. */
const lineBytesMax = Math.ceil((limits.valueBytesMax * 4) / 3) + 64 * KiB;
/** Bytes of one write batch. */
const batchBytes = 256 * KiB;
const batchEntries = 1_000;
/** Writes between two records of the progress. */
const writesPerRecord = 8;

type ImportedEntry = Extract<EntryLine, { kind: 'entry' }>;

export async function run(context: CliContext): Promise<Answer> {
  const { words, terminal, settings } = context;
  const needed = 'lines are needed: name a file, or pipe them in';
  const [file] = words;
  const source =
    file === undefined ? stdinSource(context, needed) : fileSource(context, file, 'the file');
  const store = (opened: Themis): Promise<number> => {
    const importer = new Importer(opened, textLines(source.chunks, lineBytesMax), context);
    return importer.run(settings.isOn('resume'));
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
  #writes = 0;
  /** By application, the collections that it had before this input. */
  readonly #collections = new Map<string, Map<string, unknown>>();
  readonly #progress: ImportProgress;
  readonly #outages: OutageDeps;
  readonly #signal: AbortSignal;

  constructor(store: Themis, lines: AsyncGenerator<TextLine>, { environment, signal }: CliContext) {
    const { clock, timers } = environment;
    this.#outages = { clock, timers, check: () => throwIfAborted(signal) };
    this.#signal = signal;
    this.#progress = new ImportProgress(storeOf(store));
    this.#store = store;
    this.#lines = lines;
  }

  /** Resolves to the number of entries stored. On a failure, stores the entries before it. */
  async run(resumes: boolean): Promise<number> {
    if (resumes) await repeated(this.#outages, () => this.#progress.resume());
    try {
      await this.#storeAll();
    } catch (error) {
      await this.#flush();
      throw this.#located(error);
    }
    await repeated(this.#outages, () => this.#progress.remove());
    return this.#entries;
  }

  async #storeAll(): Promise<void> {
    let [isExport, isEnded] = [false, false];
    for (let line = await this.#next(); line !== null; line = await this.#next()) {
      throwIfAborted(this.#signal);
      if (isEnded) throw wrong('follows the end of the export');
      if (line.kind === 'entry') await this.#add(line);
      else if (line.kind === 'header') isExport = true;
      else if (line.entries === this.#entries) isEnded = true;
      else throw wrong(`says that there are ${line.entries} entries, but ${this.#entries} came`);
    }
    if (isExport && !isEnded) throw wrong('is the last one, but the export went on: it is cut off');
    if (this.#line === 0) {
      throw usageError('the input is empty; if it comes from a command, that may have failed');
    }
    await this.#flush();
  }

  async #next(): Promise<EntryLine | null> {
    const { done, value } = await this.#lines.next();
    if (done === true) {
      this.#progress.add(null);
      return null;
    }
    this.#line = value.number;
    if (value.kind !== 'text') throw wrong(value.fault);
    this.#progress.add(value.text);
    return parseEntryLine(value.text);
  }

  async #add(entry: ImportedEntry): Promise<void> {
    const { key, value, expiresMs } = entry;
    const { application, collection } = placeOf(key);
    if (collection !== undefined) await this.#refuseExisting(application, collection);
    const writes = this.#writes;
    if (this.#progress.isSkipping) {
      if (entry.more) for await (const _ of this.#parts(entry));
    } else if (entry.more || value.length > batchBytes) {
      // A batch would put large values into the log of a cluster.
      await this.#flush();
      await this.#putLong(entry);
    } else {
      this.#batch.push({ type: 'put', key, value, expiresMs });
      this.#batchBytes += key.length + value.length;
    }
    this.#entries++;
    if (this.#batchBytes >= batchBytes || this.#batch.length >= batchEntries) await this.#flush();
    if (Math.floor(this.#writes / writesPerRecord) === Math.floor(writes / writesPerRecord)) return;
    await repeated(this.#outages, () => this.#progress.save());
  }

  /** Raw entries would break the indexes of a collection that has other records. */
  async #refuseExisting(application: string, name: string): Promise<void> {
    const read = () => readDefinitions(this.#store, prefixOfApplication(application));
    const existing = this.#collections.get(application) ?? (await repeated(this.#outages, read));
    this.#collections.set(application, existing);
    if (this.#progress.isSkipping) existing.delete(name);
    if (!existing.has(name)) return;
    const whose = application === '' ? '' : ` of ${application}`;
    const advice = 'use "themis collection import", or an empty store';
    throw wrong(`would break the collection ${name}${whose}: ${advice}`);
  }

  /** The input cannot be read twice, so a write is repeated only while its parts are in memory. */
  async #putLong(entry: ImportedEntry): Promise<void> {
    const parts = this.#parts(entry);
    const head: Uint8Array[] = [];
    let isWhole = false;
    for (let bytes = 0; bytes <= limits.valueBytesMax;) {
      const next = await parts.next();
      isWhole = next.done === true;
      if (next.done === true) break;
      head.push(next.value);
      bytes += next.value.length;
    }
    const chunks = async function* (): AsyncGenerator<Uint8Array> {
      yield* head;
      yield* parts;
    };
    const put = () => this.#store.putStream(entry.key, chunks(), { expiresMs: entry.expiresMs });
    await (isWhole ? repeated(this.#outages, put) : put());
    this.#writes++;
  }

  /** A long value: its first part, and those in the lines that follow. */
  async *#parts(first: ImportedEntry): AsyncGenerator<Uint8Array> {
    let part = first;
    yield part.value;
    while (part.more) {
      const next = await this.#next();
      if (next?.kind !== 'entry' || !next.key.equals(first.key)) {
        throw wrong('does not go on with the value of the line before');
      }
      part = next;
      yield part.value;
    }
  }

  async #flush(): Promise<void> {
    const batch = this.#batch;
    this.#batch = [];
    this.#batchBytes = 0;
    if (batch.length === 0) return;
    await inFittingBatches(batch, (part) =>
      repeated(this.#outages, () => this.#store.batch<Buffer, Buffer>([...part], asBytes)),
    );
    this.#writes++;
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
