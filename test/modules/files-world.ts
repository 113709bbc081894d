/**
 * A bucket beside its model. An append or a long put is a process of its own, which pauses before
 * each write of the store. So the test orders all writes, and can kill at any of them.
 */
import { createHash } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import * as assert from 'uvu/assert';
import { openMemory, type Themis } from '../../src/index.ts';
import type { AnyDatabase } from '../../src/modules/common/index.ts';
import { type FileOperation, type Files, openFiles } from '../../src/modules/files/index.ts';
import { codeOf, must } from '../../src/runtime/base/index.ts';
import { limits } from '../../src/runtime/config/index.ts';

const ttlMs = limits.fileStagedMs;

export interface BodyShape {
  /** The length of each chunk. */
  readonly chunks: readonly number[];
  readonly breaksOff: boolean;
}

export type NameChange =
  | { readonly type: 'put'; readonly name: string; readonly bytes: number }
  | { readonly type: 'finish'; readonly name: string; readonly id: string }
  | { readonly type: 'copy' | 'rename'; readonly from: string; readonly to: string }
  | { readonly type: 'del'; readonly name: string };

export type Route = 'alone' | 'commit' | 'refused commit' | 'transaction' | 'repeated' | 'thrown';

interface ModelUpload {
  bytes: Buffer;
  readonly total: number | undefined;
  hasEnded: boolean;
  /** The only process that may add bytes. */
  appender: Process | null;
}

const killed = Object.assign(new Error('killed'), { code: 'KILLED' });

class Process {
  /** `ok` or a code, once the call has ended. */
  outcome: string | null = null;
  /** Runs after each step. */
  check: () => Promise<void> = async () => undefined;
  #isKilled = false;
  #resume: PromiseWithResolvers<void> | null = null;
  #rested = Promise.withResolvers<void>();

  /** Resolves at the first pause. */
  start(db: Themis, call: (files: Files) => Promise<unknown>): Promise<void> {
    const end = (outcome: string): void => {
      this.outcome = outcome;
      this.#rested.resolve();
    };
    call(openFiles(this.#pausing(db), 'bucket')).then(
      () => end('ok'),
      (error) => end(codeOf(error) ?? String(error)),
    );
    return this.#rested.promise;
  }

  async step(kills: boolean): Promise<void> {
    this.#isKilled = kills;
    this.#rested = Promise.withResolvers();
    must(this.#resume, 'the process rests').resolve();
    await this.#rested.promise;
  }

  async #pause(): Promise<void> {
    if (!this.#isKilled) {
      this.#resume = Promise.withResolvers();
      this.#rested.resolve();
      await this.#resume.promise;
    }
    if (this.#isKilled) throw killed;
  }

  #pausing(db: Themis): AnyDatabase {
    const pause = () => this.#pause();
    async function* thenPause(source: AsyncIterable<Uint8Array>) {
      yield* source;
      await pause();
    }
    const sublevel = (name: string[], options: object) => {
      const level = db.sublevel(name, options);
      for (const method of ['transaction', 'batchVersioned'] as const) {
        const real = level[method].bind(level) as (...given: unknown[]) => unknown;
        Reflect.set(level, method, (...given: unknown[]) => pause().then(() => real(...given)));
      }
      const putStream = level.putStream.bind(level);
      // Within one handle a later write wins over a running stream, whatever its condition.
      level.putStream = (key, source, given) =>
        pause().then(() => putStream(key, thenPause(source as AsyncIterable<Uint8Array>), given));
      return level;
    };
    return { sublevel } as AnyDatabase;
  }
}

export class FilesWorld {
  readonly #db: Themis;
  readonly #files: Files;
  readonly #pass: (ms: number) => void;
  #names = new Map<string, Buffer>();
  #uploads = new Map<string, ModelUpload>();
  #processes: Process[] = [];
  readonly #readers: { stream: ReadableStream; expected: Buffer }[] = [];
  #bodies = 0;

  private constructor(db: Themis, pass: (ms: number) => void) {
    this.#db = db;
    this.#files = openFiles(db, 'bucket');
    this.#pass = pass;
  }

  static async open(pass: (ms: number) => void): Promise<FilesWorld> {
    return new FilesWorld(await openMemory(), pass);
  }

  async create(id: string, total: number | undefined): Promise<void> {
    const outcome = await outcomeOf(this.#files.uploads.create({ id, bytesTotal: total, ttlMs }));
    assert.is(outcome, this.#uploads.has(id) ? 'THEMIS_VERSION_CONFLICT' : 'ok');
    if (outcome !== 'ok') return;
    this.#uploads.set(id, { bytes: Buffer.alloc(0), total, hasEnded: false, appender: null });
  }

  async abort(id: string): Promise<void> {
    assert.is(await this.#files.uploads.abort(id), this.#uploads.delete(id));
  }

  async append(id: string, shape: BodyShape, isMisplaced: boolean): Promise<void> {
    const upload = this.#uploads.get(id);
    const before = upload?.bytes ?? Buffer.alloc(0);
    const { bytes, stream } = this.#body(shape);
    const whole = Buffer.concat([before, bytes]);
    const offset = before.length + Number(isMisplaced);
    const process = new Process();
    await process.start(this.#db, (files) => files.uploads.append(id, stream, { offset }));
    if (upload === undefined || isMisplaced) {
      assert.is(process.outcome, upload ? 'THEMIS_VERSION_CONFLICT' : 'THEMIS_KEY_NOT_FOUND');
      return;
    }
    let steps = 0;
    process.check = async () => {
      const { outcome } = process;
      const isStored = this.#uploads.get(id) === upload;
      // The first step takes the upload over, unless it is refused or killed.
      if (steps++ === 0 && (outcome === null || outcome === 'THEMIS_VALUE_TOO_LARGE')) {
        assert.ok(isStored && upload.bytes.length === offset, 'a late append has begun');
        Object.assign(upload, { appender: process, hasEnded: false });
      }
      const isCurrent = isStored && upload.appender === process;
      if (!isCurrent) return assert.not.match(`${outcome}`, /ok|BROKEN/);
      const stored = await this.#files.uploads.get(id);
      if (stored === undefined) return assert.unreachable('the upload is lost');
      assert.ok(stored.bytes >= upload.bytes.length, 'durable bytes stay');
      upload.bytes = whole.subarray(0, stored.bytes);
      upload.hasEnded = outcome === 'ok';
      if (outcome === null || outcome === 'KILLED') return;
      const isTooLong = whole.length > (upload.total ?? Infinity);
      const ended = shape.breaksOff ? 'BROKEN' : 'ok';
      assert.is(outcome, isTooLong ? 'THEMIS_VALUE_TOO_LARGE' : ended);
      if (!isTooLong) assert.is(stored.bytes, whole.length, 'all bytes that arrived are kept');
    };
    this.#processes.push(process);
  }

  async putStream(name: string, shape: BodyShape): Promise<void> {
    const { bytes, stream } = this.#body(shape);
    const process = new Process();
    await process.start(this.#db, (files) => files.put(name, stream));
    process.check = async () => {
      if (process.outcome !== 'ok') return;
      assert.not(shape.breaksOff, 'a broken body has become a file');
      this.#names.set(name, bytes);
    };
    if (process.outcome === null) this.#processes.push(process);
    else assert.is(process.outcome, 'BROKEN');
  }

  async step(which: number, count: number, kills = false): Promise<void> {
    const process = this.#processes[which % this.#processes.length];
    for (let left = count; left > 0 && process?.outcome === null; left--) {
      await process.step(kills);
      await process.check();
    }
    this.#processes = this.#processes.filter(({ outcome }) => outcome === null);
  }

  /** Lets every upload expire. An append that is paused may still renew one that is not swept. */
  async expire(sweeps: boolean): Promise<void> {
    if (!sweeps) while (this.#processes.length > 0) await this.step(0, 1, true);
    this.#pass(limits.fileStagedMs + 1);
    this.#uploads.clear();
    if (sweeps) await this.#files.uploads.deleteExpired();
  }

  async change(changes: readonly NameChange[], route: Route): Promise<void> {
    const [names, uploads] = [new Map(this.#names), new Map(this.#uploads)];
    const own = route === 'alone' ? changes.slice(0, 1) : changes;
    const planned = own.map((change) => this.#plan(change, names, uploads));
    const operations = planned.map(({ operation }) => operation);
    const failure = planned.find(({ code }) => code !== null)?.code;
    const ending = { 'refused commit': 'THEMIS_COMMIT_REFUSED', thrown: 'KILLED' }[route as string];
    const outcome = await outcomeOf(this.#run(operations, route));
    assert.is(outcome, failure ?? ending ?? 'ok');
    if (outcome === 'ok') [this.#names, this.#uploads] = [names, uploads];
  }

  async openReader(name: string, from: number, to: number): Promise<void> {
    await using file = await this.#files.open(name);
    const bytes = this.#names.get(name);
    assert.is(file?.bytes, bytes?.length);
    if (file === undefined || bytes === undefined) return;
    const [start, end] = [from, to].map((share) => Math.floor(share * (bytes.length + 2)));
    this.#readers.push({
      stream: file.stream({ start, end }),
      expected: bytes.subarray(start, end),
    });
  }

  /** The listings and the uploads are those of the model. */
  async compare(): Promise<void> {
    const listed = await Array.fromAsync(this.#files.list(), ({ name, bytes }) => [name, bytes]);
    assert.equal(listed, Array.from(this.#names, ([name, bytes]) => [name, bytes.length]).sort());
    for (const id of ['u', 'v']) {
      const [found, own] = [await this.#files.uploads.get(id), this.#uploads.get(id)];
      assert.equal([found?.bytes, found?.isComplete], [own?.bytes.length, own && isComplete(own)]);
    }
  }

  /** Every file is whole. Once all are deleted, no key is left, and the open readers still read. */
  async finish(): Promise<void> {
    for (const [name, bytes] of this.#names) {
      await using file = must(await this.#files.open(name), 'the file exists');
      assert.ok(bytes.equals(await buffer(file.stream())), `${name} has other bytes`);
      await this.#files.del(name);
    }
    this.#names.clear();
    await this.expire(true);
    while (this.#processes.length > 0) await this.step(0, 1);
    for (const name of this.#names.keys()) await this.#files.del(name);
    await this.expire(true);
    assert.equal(await this.#db.keys().all(), []);
    for (const { stream, expected } of this.#readers) {
      assert.ok(expected.equals(await buffer(stream)), 'an open file has changed');
    }
    assert.not((await this.#db.info()).oldestSnapshot, 'a reader has kept its snapshot');
  }

  async close(): Promise<void> {
    for (const process of this.#processes) if (process.outcome === null) await process.step(true);
    await this.#db.close();
  }

  #bytes(length: number): Buffer {
    const pattern = createHash('sha256')
      .update(`${this.#bodies++}`)
      .digest();
    return Buffer.alloc(length, pattern.subarray(1));
  }

  /** A chunk of 1 MiB takes so long that it ends its part. */
  #body({ chunks, breaksOff }: BodyShape) {
    const pieces = chunks.map((length) => this.#bytes(length));
    const pass = this.#pass;
    async function* stream() {
      for (const piece of pieces) {
        yield piece;
        if (piece.length >= limits.uploadSlowPartBytes) pass(limits.uploadPartMs);
      }
      if (breaksOff) throw Object.assign(new Error('the client is gone'), { code: 'BROKEN' });
    }
    return { bytes: Buffer.concat(pieces), stream: stream() };
  }

  #plan(
    change: NameChange,
    names: Map<string, Buffer>,
    uploads: Map<string, ModelUpload>,
  ): { operation: FileOperation; code: string | null } {
    const missing = 'THEMIS_KEY_NOT_FOUND';
    if (change.type === 'del') {
      names.delete(change.name);
      return { operation: change, code: null };
    }
    if (change.type === 'put') {
      const bytes = this.#bytes(change.bytes);
      names.set(change.name, bytes);
      const source = new Blob([new Uint8Array(bytes)]).stream();
      return { operation: { type: 'put', name: change.name, source }, code: null };
    }
    if (change.type === 'finish') {
      const operation = { type: 'put', name: change.name, source: { upload: change.id } } as const;
      const upload = uploads.get(change.id);
      if (upload === undefined) return { operation, code: missing };
      uploads.delete(change.id);
      names.set(change.name, upload.bytes);
      return { operation, code: isComplete(upload) ? null : 'THEMIS_UPLOAD_INCOMPLETE' };
    }
    const bytes = names.get(change.from);
    if (change.type === 'rename') names.delete(change.from);
    if (bytes !== undefined) names.set(change.to, bytes);
    return { operation: change, code: bytes === undefined ? missing : null };
  }

  async #run(operations: readonly FileOperation[], route: Route): Promise<unknown> {
    const [db, files] = [this.#db, this.#files];
    const call = (on: Pick<Files, FileOperation['type']>, one: FileOperation) => {
      if (one.type === 'put') return on.put(one.name, one.source);
      return one.type === 'del' ? on.del(one.name) : on[one.type](one.from, one.to);
    };
    if (route === 'alone') return call(files, must(operations[0], 'there is one'));
    if (route.endsWith('commit')) {
      const check = { type: 'check', key: 'none', ifPresent: true };
      const all = [...operations.map((one) => ({ ...one, files })), check];
      return db.commit((route === 'commit' ? all.slice(0, -1) : all) as never);
    }
    let runs = 0;
    await db.transaction(async (tx) => {
      await tx.get('busy');
      await Promise.all(operations.map((one) => call(tx.in(files), one)));
      if (route === 'thrown') throw killed;
      if (route === 'repeated' && runs === 0) await db.outside(() => db.put('busy', ''));
      await tx.del('busy');
      runs++;
    });
    return assert.is(runs, route === 'repeated' ? 2 : 1);
  }
}

function isComplete({ bytes, total, hasEnded }: ModelUpload): boolean {
  return total === undefined ? hasEnded : bytes.length === total;
}

function outcomeOf(work: Promise<unknown>): Promise<string> {
  return work.then(
    () => 'ok',
    (error) => codeOf(error) ?? String(error),
  );
}
