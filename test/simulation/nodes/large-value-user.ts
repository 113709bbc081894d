/**
 * A user of a value that is too large for the log: its fragments lie on several nodes. Streams that
 * it opens, and never reads to their end, must cost nobody else anything.
 */

import type { RoutedStore } from '../../../src/cluster/router/index.ts';
import { codeOf, KiB, MiB, messageOf } from '../../../src/runtime/base/index.ts';
import type { RandomStream } from '../../../src/runtime/io/index.ts';
import type {
  ClientRecorder,
  KeyValueInput,
  KeyValueOutput,
} from '../../../src/tools/checker/index.ts';
import { isDoubt, isRefusal } from '../engine/engine-client.ts';
import type { Scheduler } from '../scheduler.ts';

export interface LargeValueUserDeps {
  readonly random: RandomStream;
  readonly scheduler: Scheduler;
  readonly recorder: ClientRecorder<KeyValueInput, KeyValueOutput>;
  readonly store: () => RoutedStore | null;
  readonly nextProcess: () => number;
  readonly fail: (error: unknown) => void;
}

const key = 'large';
const thinkMsMin = 100;
const thinkMsSpan = 1_500;
/** There is no value yet; too few nodes take fragments, and the log's segments are tiny here. */
const others: ReadonlySet<string> = new Set(['THEMIS_KEY_NOT_FOUND', 'THEMIS_BATCH_TOO_LARGE']);
/** Streams that are left open. */
const unreadMax = 5;

export class LargeValueUser {
  readonly #deps: LargeValueUserDeps;
  /** The open operation's id in the recorder, and whether it writes. */
  #open: { readonly id: number; readonly isWrite: boolean } | null = null;
  #unread: AsyncGenerator<Buffer>[] = [];
  #isOperating = false;
  #isStopped = false;
  #life = 0;

  constructor(deps: LargeValueUserDeps) {
    this.#deps = deps;
    this.#think();
  }

  get isBusy(): boolean {
    return this.#isOperating;
  }

  stop(): void {
    this.#isStopped = true;
  }

  lost(): void {
    this.#life++;
    this.#isOperating = false;
    this.#unread = [];
    if (this.#open !== null) this.#deps.recorder.unknown(this.#open.id);
    this.#open = null;
    this.#think();
  }

  async check(store: RoutedStore): Promise<void> {
    await this.#read(store);
  }

  #think(): void {
    const { scheduler, random, store } = this.#deps;
    const life = this.#life;
    scheduler.after(thinkMsMin + random.float() * thinkMsSpan, () => {
      if (this.#isStopped || life !== this.#life) return;
      const found = store();
      if (found === null) this.#think();
      else void this.#operate(found);
    });
  }

  async #operate(store: RoutedStore): Promise<void> {
    const life = this.#life;
    const choice = this.#deps.random.below(10);
    this.#isOperating = true;
    try {
      if (choice < 4) await this.#write(store);
      else if (choice < 8 || this.#unread.length === unreadMax) await this.#read(store);
      else await this.#openStream(store);
    } catch (error) {
      if (life !== this.#life) return;
      this.#failed(error);
    }
    if (life !== this.#life) return;
    this.#isOperating = false;
    this.#think();
  }

  #failed(error: unknown): void {
    const { recorder, fail } = this.#deps;
    const code = codeOf(error) ?? '';
    if (!isRefusal(code) && !isDoubt(code) && !others.has(code)) {
      fail(code === '' ? error : new Error(`error: ${code} of a large value: ${messageOf(error)}`));
    }
    const open = this.#open;
    this.#open = null;
    if (open?.isWrite && isDoubt(code)) recorder.unknown(open.id);
    else if (open !== null) recorder.failed(open.id);
  }

  async #write(store: RoutedStore): Promise<void> {
    const { random, nextProcess } = this.#deps;
    const name = `${nextProcess()}.${MiB + 1 + random.below(200 * KiB)}`;
    await this.#recorded({ f: 'put', key, value: name }, async () => {
      const put = { type: 'put', key: Buffer.from(key), value: largeValue(name) } as const;
      // Mostly of another shard, so that the value is part of a commit over shards.
      const beside = { type: 'del', key: Buffer.from(`${key}-${random.below(8)}`) } as const;
      await store.write(random.below(2) === 0 ? [put] : [put, beside]);
      return true;
    });
  }

  #read(store: RoutedStore): Promise<void> {
    return this.#recorded({ f: 'get', key }, async () => {
      const value = await store.get(Buffer.from(key));
      return value === undefined ? null : nameOf(value);
    });
  }

  async #openStream(store: RoutedStore): Promise<void> {
    const stream = store.getStream(Buffer.from(key), {});
    await stream.next();
    this.#unread.push(stream);
  }

  async #recorded(input: KeyValueInput, perform: () => Promise<KeyValueOutput>): Promise<void> {
    const { recorder, nextProcess } = this.#deps;
    const id = recorder.invoke(nextProcess(), input);
    const life = this.#life;
    this.#open = { id, isWrite: input.f === 'put' };
    const output = await perform();
    if (life !== this.#life) return;
    this.#open = null;
    recorder.ok(id, output);
  }
}

/** Its name, with its length, again and again. */
function largeValue(name: string): Buffer {
  return Buffer.alloc(Number(name.split('.')[1]), `${name}:`);
}

function nameOf(value: Buffer): string {
  const name = value.subarray(0, value.indexOf(':')).toString();
  if (!value.equals(largeValue(name)))
    throw new Error(`corrupt: a large value begins with ${name}`);
  return name;
}
