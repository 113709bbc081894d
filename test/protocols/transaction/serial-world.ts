/**
 * Random transactions, plain writes and reads at once on a store in memory, over power cuts; and a
 * complete check of what they read. Each command writes a key of its own, whose version is the
 * command's place in the log. So the serial order is known: the commands are replayed in it, and
 * every read must give what the replay has there.
 */

import {
  type Attempt,
  localAttempts,
  TransactionRunner,
  type TransactionShard,
  type TransactionShards,
} from '../../../src/protocols/transaction/index.ts';
import { assert } from '../../../src/runtime/base/index.ts';
import { type RandomStream, seededRandom } from '../../../src/runtime/io/index.ts';
import type { PlainStore } from '../../../src/store/core/plain/plain-store.ts';
import {
  bytesOf,
  contentsOf,
  type Machine,
  newMachine,
  type OpenedStore,
  openOn,
  powerCut,
  textOf,
} from '../../crash/memory-machine.ts';

type Write =
  | { readonly kind: 'put'; readonly key: string; readonly value: string }
  | { readonly kind: 'del'; readonly key: string };

interface Scan {
  readonly kind: 'scan';
  readonly from: string;
  readonly to: string;
  readonly isReverse: boolean;
  readonly limit: number;
  readonly found: readonly string[];
}

type Step =
  Write | Scan | { readonly kind: 'get'; readonly key: string; readonly found: string | undefined };

interface Command {
  readonly id: number;
  steps: readonly Step[];
  /** Newest commit when it was called, and when it was answered: it took effect in between. */
  readonly from: number;
  to: number;
  isAcknowledged: boolean;
}

type Runner = TransactionRunner;

interface SerialPlan {
  /** Opens of the store. Each but the last ends in a power cut. */
  readonly lives: number;
  readonly clients: number;
  readonly commandsPerClient: number;
}

export interface SerialResult {
  readonly committed: number;
  readonly attempts: number;
}

const keys = ['a', 'b', 'c', 'd', 'e', 'f'];
const budget = { timeoutMs: 1_000_000, attemptsMax: 50 };

/** A store that works, or one with a planted bug. */
export type Plant = (shard: TransactionShard) => TransactionShard;

export class SerialWorld {
  readonly #random: RandomStream;
  readonly #seed: number;
  readonly #plant: Plant;
  /** Commands that earlier lives have left in the log, in its order. */
  #written: Command[] = [];
  #nextId = 1;
  #attempts = 0;

  constructor(seed: number, plant: Plant = (shard) => shard) {
    this.#seed = seed;
    this.#plant = plant;
    this.#random = seededRandom(seed).stream('serial');
  }

  /** Throws at the first read that no serial order explains. */
  async run({ lives, clients, commandsPerClient }: SerialPlan): Promise<SerialResult> {
    let machine = newMachine();
    for (let life = 1; life <= lives; life++) {
      const opened = await openOn(machine);
      const { store } = opened;
      const runner = this.#runnerOn(opened);
      const called: Command[] = [];
      const working = Array.from({ length: clients }, () =>
        this.#client(store, runner, called, commandsPerClient),
      );
      if (life < lives) {
        await turns(this.#random.below(400));
        machine = await this.#cut(machine, called);
      }
      await Promise.all(working);
      if (life === lives) await this.#check(store, called);
      await store.close();
    }
    return { committed: this.#written.length, attempts: this.#attempts };
  }

  #runnerOn({ store, backend }: OpenedStore): Runner {
    const shard = this.#plant(store.transactionShard);
    const shards: TransactionShards = { shardOf: () => 0, open: async () => shard };
    return new TransactionRunner({ ...backend, attempts: localAttempts(shards) });
  }

  /** Writes acknowledged before the cut must exist afterwards; others may. */
  async #cut(machine: Machine, called: readonly Command[]): Promise<Machine> {
    const before = called.map((command) => ({ ...command }));
    const next = powerCut(machine, { random: this.#random });
    const { store } = await openOn(next);
    await this.#check(store, before);
    await store.close();
    return next;
  }

  async #client(
    store: PlainStore,
    runner: Runner,
    called: Command[],
    commands: number,
  ): Promise<void> {
    for (let i = 0; i < commands; i++) {
      const id = this.#nextId++;
      const to = Number.POSITIVE_INFINITY;
      await turns(this.#random.below(4));
      const command = { id, steps: [], from: store.committedIndex, to, isAcknowledged: false };
      called.push(command);
      if (this.#random.below(4) === 0) await this.#writePlainly(store, command);
      else await this.#transact(runner, command);
      command.to = store.committedIndex;
      command.isAcknowledged = true;
    }
  }

  async #writePlainly(store: PlainStore, command: Command): Promise<void> {
    const writes = Array.from({ length: 1 + this.#random.below(2) }, () => this.#randomWrite());
    command.steps = writes;
    await store.write([...writes, markerOf(command)].map(operationOf));
  }

  async #transact(runner: Runner, command: Command): Promise<void> {
    const run = async (attempt: Attempt): Promise<void> => {
      this.#attempts++;
      const steps: Step[] = [];
      for (let left = 1 + this.#random.below(5); left > 0; left--) {
        await turns(this.#random.below(3));
        steps.push(await this.#randomStep(attempt));
      }
      command.steps = steps;
      if (steps.some(isWrite)) attempt.write([operationOf(markerOf(command))]);
    };
    const commit = (attempt: Attempt) => attempt.commit(attempt.operations);
    await runner.run({ run, commit }, budget);
  }

  async #randomStep(attempt: Attempt): Promise<Step> {
    const kind = this.#random.below(4);
    if (kind === 0) return this.#scan(attempt);
    if (kind === 1) {
      const write = this.#randomWrite();
      attempt.write([operationOf(write)]);
      return write;
    }
    const key = this.#randomKey();
    const value = await attempt.get(bytesOf(key));
    return { kind: 'get', key, found: value === undefined ? undefined : textOf(value) };
  }

  async #scan(attempt: Attempt): Promise<Scan> {
    const [from = '', to = ''] = [this.#randomKey(), this.#randomKey()].sort();
    const isReverse = this.#random.below(2) === 0;
    const limit = 1 + this.#random.below(4);
    const cursor = attempt.iterate({ gte: bytesOf(from), lte: bytesOf(to), reverse: isReverse });
    const found: string[] = [];
    while (found.length < limit) {
      const entries = await cursor.nextv(Math.min(limit - found.length, 2));
      if (entries.length === 0) break;
      for (const [key, value] of entries) found.push(`${textOf(key)}=${textOf(value as Buffer)}`);
    }
    await cursor.close();
    return { kind: 'scan', from, to, isReverse, limit, found };
  }

  #randomWrite(): Write {
    const key = this.#randomKey();
    if (this.#random.below(3) === 0) return { kind: 'del', key };
    return { kind: 'put', key, value: `${this.#random.below(1_000_000)}` };
  }

  #randomKey(): string {
    return keys[this.#random.below(keys.length)] as string;
  }

  /** Replays what the log has, and finds a place for every command that only read. */
  async #check(store: PlainStore, called: readonly Command[]): Promise<void> {
    const placed: { readonly index: number; readonly command: Command }[] = [];
    const readers = new Set<Command>();
    for (const command of [...this.#written, ...called]) {
      const index = await store.transactionShard.versionOf(
        bytesOf(markerOf(command).key),
        () => false,
      );
      if (index > 0) placed.push({ index, command });
      else if (!command.isAcknowledged) continue;
      else if (command.steps.some(isWrite)) this.#fail(command, 'was acknowledged and is lost');
      else readers.add(command);
    }
    placed.sort((a, b) => a.index - b.index);
    const state = new Map<string, string>();
    const explain = (from: number, until: number): void => {
      for (const reader of readers) {
        const wasThen = reader.to >= from && reader.from < until;
        if (wasThen && replay(reader.steps, state) !== null) readers.delete(reader);
      }
    };
    let last = 0;
    for (const { index, command } of placed) {
      explain(last, index);
      const written = replay(command.steps, state);
      if (written === null) return this.#fail(command, `read what was not there at ${index}`);
      for (const [key, value] of written) {
        if (value === undefined) state.delete(key);
        else state.set(key, value);
      }
      last = index;
    }
    explain(last, Number.POSITIVE_INFINITY);
    for (const reader of readers) this.#fail(reader, 'read what no version had');
    const contents = [...(await contentsOf(store))].filter(([key]) => !key.startsWith('~'));
    const expected = [...state].sort(([a], [b]) => (a < b ? -1 : 1));
    assert(JSON.stringify(contents) === JSON.stringify(expected), `seed ${this.#seed}: contents`);
    this.#written = placed.map(({ command }) => command);
  }

  #fail({ id, steps }: Command, what: string): never {
    throw new RangeError(`seed ${this.#seed}: command ${id} ${what}: ${JSON.stringify(steps)}`);
  }
}

/** Contents after the steps, or null when a read contradicts them. */
function replay(
  steps: readonly Step[],
  state: ReadonlyMap<string, string>,
): Map<string, string | undefined> | null {
  const own = new Map<string, string | undefined>();
  const valueAt = (key: string) => (own.has(key) ? own.get(key) : state.get(key));
  for (const step of steps) {
    if (step.kind === 'put') own.set(step.key, step.value);
    else if (step.kind === 'del') own.set(step.key, undefined);
    else if (step.kind === 'get' && valueAt(step.key) !== step.found) return null;
    else if (step.kind === 'scan' && scanned(step, valueAt).join() !== step.found.join()) {
      return null;
    }
  }
  return own;
}

function scanned(scan: Scan, valueAt: (key: string) => string | undefined): string[] {
  const inRange = keys.filter((key) => key >= scan.from && key <= scan.to);
  const entries = (scan.isReverse ? inRange.reverse() : inRange).flatMap((key) => {
    const value = valueAt(key);
    return value === undefined ? [] : [`${key}=${value}`];
  });
  return entries.slice(0, scan.limit);
}

function isWrite(step: Step): boolean {
  return step.kind === 'put' || step.kind === 'del';
}

/** Not among `keys`: it tells where the command is in the log. */
function markerOf({ id }: Command): Write {
  return { kind: 'put', key: `~${id}`, value: '' };
}

function operationOf(write: Write) {
  const key = bytesOf(write.key);
  if (write.kind === 'del') return { type: 'del', key } as const;
  return { type: 'put', key, value: bytesOf(write.value) } as const;
}

async function turns(count: number): Promise<void> {
  for (let i = 0; i < count; i++) await undefined;
}
