/**
 * A client of the store: one operation after the other, of all kinds. Its writes and reads are
 * recorded key by key. Two keys, the twins, are only ever written together.
 */

import { writeUnder } from '../../../src/api/level/index.ts';
import type { RoutedStore } from '../../../src/cluster/router/index.ts';
import type { Attempt, ProtocolName } from '../../../src/protocols/transaction/index.ts';
import { codeOf, messageOf } from '../../../src/runtime/base/index.ts';
import type { RandomStream } from '../../../src/runtime/io/index.ts';
import type {
  ClientRecorder,
  KeyValueInput,
  KeyValueOutput,
} from '../../../src/tools/checker/index.ts';
import type { Scheduler } from '../scheduler.ts';

export interface EngineClientAround {
  readonly scheduler: Scheduler;
  readonly random: RandomStream;
  readonly recorder: ClientRecorder<KeyValueInput, KeyValueOutput>;
  readonly thinkMs: number;
  /** By which the twins are written; null for that of batches. */
  readonly protocol: ProtocolName | null;
  readonly keys: readonly string[];
  readonly valueBytesMax: number;
  /** The store of the process that runs, or null. */
  readonly store: () => RoutedStore | null;
  /** Operations are processes of their own: a scan is as many as there are keys. */
  readonly nextProcess: () => number;
  readonly answered: () => void;
  /** Nothing may be refused but scans and snapshots: a quorum is always there. */
  readonly isStrict: boolean;
  /** A leader that is lost during a commit leaves it in doubt: it is behind a connection. */
  readonly mayDoubtCommits?: boolean;
  /** The client was told what nobody should be told. */
  readonly fail: (error: unknown) => void;
}

/** In two shards, where there are several. */
export const twins = ['twin d', 'twin 3'] as const;

const refusals: ReadonlySet<string> = new Set([
  'THEMIS_UNAVAILABLE',
  'THEMIS_OVERLOADED',
  'THEMIS_NOT_LEADER',
  'THEMIS_DISK_FULL',
]);
const doubts: ReadonlySet<string> = new Set(['THEMIS_OUTCOME_UNKNOWN', 'THEMIS_CLOSED']);
/** Nothing was done, and never will be. */
export const isRefusal = (code: string): boolean => refusals.has(code);
/** Whether the error leaves the outcome unknown. */
export const isDoubt = (code: string): boolean => doubts.has(code);
const scanMax = 100;
/** Shards keep records of their own. */
const reservedByte = 0xff;
const budget = { timeoutMs: 10_000, attemptsMax: 100 };

export class EngineClient {
  readonly #around: EngineClientAround;
  #isStopped = false;
  /** Numbers of what is under way, in the recorder. */
  #open: readonly number[] = [];
  #isOperating = false;
  #isWriting = false;
  #isScanning = false;
  #isCommitting = false;
  #life = 0;
  #count = 0;

  constructor(around: EngineClientAround) {
    this.#around = around;
    this.#think();
  }

  get isBusy(): boolean {
    return this.#isOperating;
  }

  /** Begins no operation any more. */
  stop(): void {
    this.#isStopped = true;
  }

  /** The process that it talked to was killed: nobody answers. */
  lost(): void {
    this.#life++;
    this.#end('unknown');
    this.#isOperating = false;
  }

  #think(): void {
    const { scheduler, random, thinkMs } = this.#around;
    scheduler.after(0.1 + random.float() * thinkMs * 2, () => {
      if (this.#isStopped) return;
      const store = this.#around.store();
      if (store === null) this.#think();
      else void this.#operate(store);
    });
  }

  async #operate(store: RoutedStore): Promise<void> {
    const life = this.#life;
    this.#isOperating = true;
    try {
      await this.#chosen(store);
      if (life === this.#life) this.#around.answered();
    } catch (error) {
      if (life !== this.#life) return;
      const code = codeOf(error) ?? '';
      const isDoubt = doubts.has(code);
      if (code === '') this.#around.fail(error);
      else if (!this.#mayBeTold(code)) {
        this.#around.fail(
          new Error(`error: a client was told ${code} in ${this.#task}: ${messageOf(error)}`),
        );
      }
      this.#end(isDoubt && this.#isWriting ? 'unknown' : 'failed');
    }
    if (life !== this.#life) return;
    this.#isOperating = false;
    this.#think();
  }

  /** Its current operation, for messages. */
  get #task(): string {
    if (this.#isScanning) return 'a scan';
    if (this.#isCommitting) return 'a write of several keys';
    return this.#isWriting ? 'a write' : 'a read';
  }

  #mayBeTold(code: string): boolean {
    if (!this.#around.isStrict) return refusals.has(code) || doubts.has(code);
    const { mayDoubtCommits = false } = this.#around;
    if (mayDoubtCommits && this.#isCommitting && code === 'THEMIS_OUTCOME_UNKNOWN') return true;
    // The store may be closed while a snapshot is looked at twice.
    return this.#isScanning && (code === 'THEMIS_UNAVAILABLE' || code === 'THEMIS_CLOSED');
  }

  #chosen(store: RoutedStore): Promise<void> {
    const { random, keys } = this.#around;
    const key = keys[random.below(keys.length)] as string;
    const choice = random.below(20);
    this.#isScanning = choice >= 17;
    this.#isCommitting = choice === 7 || (choice >= 13 && choice < 16);
    if (choice < 7) {
      return this.#read([key], async () => {
        const entry = choice < 2 && store.getEntry && (await store.getEntry(Buffer.from(key)));
        return [entry ? entry.value : await store.get(Buffer.from(key))];
      });
    }
    if (choice < 8) return this.#putIfAbsent(store, key);
    if (choice < 12) {
      const value = this.#newValue();
      return this.#write([{ f: 'put', key, value }], () =>
        store.put(Buffer.from(key), Buffer.from(value)),
      );
    }
    if (choice < 13)
      return this.#write([{ f: 'delete', key }], () => store.delete(Buffer.from(key)));
    if (choice < 16) return this.#writeTwins(store);
    if (choice < 17)
      return this.#read(keys, () => store.getMany(keys.map((one) => Buffer.from(one))));
    if (choice < 19) return this.#scan(store);
    return this.#lookTwice(store);
  }

  /** A refusal is a read, and must be linearizable, too. */
  async #putIfAbsent(store: RoutedStore, name: string): Promise<void> {
    const to = this.#newValue();
    const key = Buffer.from(name);
    const put = { type: 'put', key, value: Buffer.from(to) } as const;
    this.#begin([{ f: 'cas', key: name, from: null, to }]);
    this.#isWriting = true;
    const life = this.#life;
    const isWritten = await writeUnder(store, [{ key, version: 0 }], [put], []).then(
      () => true,
      (error) => (codeOf(error) === 'THEMIS_VERSION_CONFLICT' ? false : Promise.reject(error)),
    );
    if (life === this.#life) this.#end([isWritten]);
  }

  #writeTwins(store: RoutedStore): Promise<void> {
    const value = this.#newValue();
    const inputs = twins.map((key) => ({ f: 'put', key, value }) as const);
    const operations = twins.map((key) => {
      return { type: 'put', key: Buffer.from(key), value: Buffer.from(value) } as const;
    });
    const { protocol } = this.#around;
    if (protocol === null) return this.#write(inputs, () => store.write(operations));
    const run = async (): Promise<void> => undefined;
    const commit = (attempt: Attempt) => attempt.commit(operations);
    return this.#write(inputs, () => store.transactions.run({ run, commit, protocol }, budget));
  }

  async #scan(store: RoutedStore): Promise<void> {
    const all = [...this.#around.keys, ...twins];
    await this.#read(all, async () => {
      const found = await scanned(store);
      checkTwins(found, 'a scan');
      return all.map((key) => found.get(key));
    });
  }

  /** A snapshot's contents do not change, despite writes and changes of leader. */
  async #lookTwice(store: RoutedStore): Promise<void> {
    const { scheduler, random } = this.#around;
    const snapshot = store.acquireSnapshot();
    try {
      const before = await scanned(store, snapshot);
      checkTwins(before, 'a snapshot');
      await new Promise<void>((resolve) => scheduler.after(random.float() * 300, resolve));
      const after = await scanned(store, snapshot);
      if (shown(before) !== shown(after)) {
        throw new Error(`snapshot: it had ${shown(before)}, and ${shown(after)} later`);
      }
    } finally {
      store.releaseSnapshot(snapshot);
    }
  }

  async #read(
    keys: readonly string[],
    perform: () => Promise<readonly (Buffer | undefined)[]>,
  ): Promise<void> {
    this.#begin(keys.map((key) => ({ f: 'get', key })));
    this.#isWriting = false;
    const life = this.#life;
    const values = await perform();
    if (life !== this.#life) return;
    this.#end(values.map((value) => value?.toString() ?? null));
  }

  async #write(inputs: readonly KeyValueInput[], perform: () => Promise<void>): Promise<void> {
    this.#begin(inputs);
    this.#isWriting = true;
    const life = this.#life;
    await perform();
    if (life === this.#life) this.#end(inputs.map(() => true));
  }

  #begin(inputs: readonly KeyValueInput[]): void {
    const { recorder, nextProcess } = this.#around;
    this.#open = inputs.map((input) => recorder.invoke(nextProcess(), input));
  }

  #end(outcome: 'unknown' | 'failed' | readonly KeyValueOutput[]): void {
    const { recorder } = this.#around;
    const ended = this.#open;
    this.#open = [];
    for (const [at, id] of ended.entries()) {
      if (outcome === 'unknown') recorder.unknown(id);
      else if (outcome === 'failed') recorder.failed(id);
      else recorder.ok(id, outcome[at] ?? null);
    }
  }

  #newValue(): string {
    const { random, valueBytesMax, nextProcess } = this.#around;
    return `${nextProcess()}.${++this.#count}:`.padEnd(random.below(valueBytesMax), '-');
  }
}

/** Everything that the store has. */
export async function scanned(store: RoutedStore, snapshot?: number): Promise<Map<string, Buffer>> {
  const cursor = store.iterate({}, snapshot);
  try {
    const found = new Map<string, Buffer>();
    const entries = await cursor.nextv(scanMax);
    for (let page = entries; page.length === scanMax; entries.push(...page)) {
      page = await cursor.nextv(scanMax);
    }
    for (const [key, value] of entries) {
      const name = Buffer.from(key).toString();
      if (key[0] === reservedByte) continue;
      if (found.has(name)) throw new Error(`scan: it has ${name} twice`);
      if (value instanceof Uint8Array) found.set(name, Buffer.from(value));
    }
    return found;
  } finally {
    await cursor.close();
  }
}

/** They were written together. */
export function checkTwins(found: ReadonlyMap<string, Buffer>, where: string): void {
  const [a, b] = twins.map((key) => found.get(key)?.toString());
  if (a === b) return;
  throw new Error(`atomicity: ${where} has ${a?.slice(0, 20)} and ${b?.slice(0, 20)}`);
}

function shown(found: ReadonlyMap<string, Buffer>): string {
  return [...found].map(([key, value]) => `${key}=${value.toString().slice(0, 12)}`).join(' ');
}
