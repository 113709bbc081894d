/**
 * Calls of one handle that are not awaited act like the same calls on a map, one after the other,
 * in every form of the store, or in the one that an argument names. fast-check prints the seed.
 */
// virtual-time: whole clusters in memory

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { opened, RemoteThemis } from '../../../src/api/database/index.ts';
import type { Themis } from '../../../src/index.ts';
import { Caller } from '../../../src/network/frames/index.ts';
import { RemoteStore, serveStore } from '../../../src/network/session/index.ts';
import { DirectLink } from '../../../src/network/session/store-client/store-link.ts';
import { codeOf } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { keepProcessAlive, memoryFramePorts } from '../../../src/runtime/io/index.ts';
import type { PublicStore } from '../../../src/store/contract/index.ts';
import { newMachine, onDevices, openOn } from '../../crash/memory-machine.ts';
import * as fc from '../../fixtures/properties.ts';
import { virtualTimers } from '../../fixtures/virtual-runtime.ts';
import { shards, spreadKeys } from '../../promises/keys.ts';
import { clusterOptions, newDisk, openOnDisk } from '../../worlds/embedded.ts';
import { serveCluster } from '../../worlds/served-cluster.ts';

test.after(keepProcessAlive());

/** A key is its index among four keys, which lie in four shards. */
type Write = { readonly key: number; readonly size: 'small' | 'large' | 'deleted' };
type Call =
  | { readonly kind: 'write' | 'ifAbsent' | 'withSignal'; readonly write: Write }
  | { readonly kind: 'batch'; readonly writes: readonly Write[] }
  | { readonly kind: 'clear'; readonly from: number; readonly limit: number }
  | { readonly kind: 'get'; readonly key: number }
  | { readonly kind: 'getMany' | 'scan' | 'watch' | 'turn' | 'settle' };

const key = fc.nat(3);
const write = fc.record({ key, size: fc.constantFrom('small', 'small', 'large', 'deleted') });
const call: fc.Arbitrary<Call> = fc.oneof(
  fc.record({ kind: fc.constant('write'), write }),
  fc.record({ kind: fc.constantFrom('write', 'ifAbsent', 'withSignal'), write }),
  fc.record({
    kind: fc.constant('batch'),
    // Two large values would exceed the limit of a batch through `connect`.
    writes: fc
      .array(write, { minLength: 2, maxLength: 3 })
      .filter((writes) => writes.filter(({ size }) => size === 'large').length < 2),
  }),
  fc.record({ kind: fc.constant('clear'), from: key, limit: fc.constantFrom(-1, -1, 1) }),
  fc.record({ kind: fc.constant('get'), key }),
  fc.record({ kind: fc.constantFrom('getMany', 'scan', 'watch', 'turn', 'settle') }),
);

/** Makes the calls on the database and on a map, and compares their results. */
class ModelRun {
  readonly #db: Themis;
  readonly #largeBytes: number;
  readonly #keys: readonly string[];
  readonly #range: { readonly gte: string; readonly lt: string };
  /** By key: its values since all writes were last awaited. A read may return any of them. */
  readonly #histories: (string | undefined)[][] = [
    [undefined],
    [undefined],
    [undefined],
    [undefined],
  ];
  /** The small puts so far, each as `key=value`. */
  readonly #puts: string[] = [];
  readonly #pending: Promise<unknown>[] = [];
  readonly #watches: (() => Promise<void>)[] = [];
  #values = 0;

  constructor(db: Themis, prefix: string, largeBytes: number) {
    this.#db = db;
    this.#largeBytes = largeBytes;
    this.#keys = spreadKeys(prefix);
    this.#range = { gte: prefix, lt: `${prefix}~` };
  }

  async run(calls: readonly Call[]): Promise<void> {
    for (const one of calls) {
      if (one.kind === 'turn') await new Promise(setImmediate);
      else if (one.kind === 'settle') await this.#settle();
      else this.#start(one);
    }
    await this.#settle();
    await this.#read(this.#keys, this.#db.getMany([...this.#keys]));
    await Promise.all(this.#keys.map((name) => this.#db.put(name, 'end')));
    for (const check of this.#watches) await check();
  }

  #start(one: Call): void {
    const called = this.#call(one);
    called.catch(() => undefined); // `#settle` throws it.
    this.#pending.push(called);
  }

  async #settle(): Promise<void> {
    await Promise.all(this.#pending.splice(0));
    for (const history of this.#histories) history.splice(0, history.length - 1);
  }

  async #call(one: Call): Promise<void> {
    const [db, keys] = [this.#db, this.#keys];
    switch (one.kind) {
      case 'write':
        return this.#write(this.#applied(one.write), {});
      case 'withSignal':
        return this.#write(this.#applied(one.write), { signal: new AbortController().signal });
      case 'ifAbsent':
        return this.#writeIfAbsent(one.write);
      case 'batch':
        return db.batch(one.writes.map((each) => this.#applied(each)));
      case 'clear':
        return this.#clear(one.from, one.limit);
      case 'get':
        return this.#read(
          keys.slice(one.key, one.key + 1),
          Promise.all([db.get(this.#name(one.key))]),
        );
      case 'getMany':
        return this.#read(keys, db.getMany([...keys]));
      case 'scan': {
        const entries = db.iterator(this.#range).all();
        return this.#read(
          keys,
          entries.then((all) => keys.map((name) => new Map(all).get(name))),
        );
      }
      default:
        return this.#watch();
    }
  }

  #name(key: number): string {
    return this.#keys[key] as string;
  }

  #operation({ key, size }: Write) {
    if (size === 'deleted') return { type: 'del', key: this.#name(key) } as const;
    const value = `${++this.#values}`.padEnd(size === 'large' ? this.#largeBytes : 0);
    return { type: 'put', key: this.#name(key), value } as const;
  }

  /** Applies a write to the map, and returns its operation. */
  #applied(write: Write) {
    const operation = this.#operation(write);
    this.#histories[write.key]?.push(operation.value?.trim());
    if (write.size === 'small') this.#puts.push(`${operation.key}=${operation.value}`);
    return operation;
  }

  #write({ key, value }: { key: string; value?: string }, options: object): Promise<void> {
    return value === undefined ? this.#db.del(key, options) : this.#db.put(key, value, options);
  }

  async #writeIfAbsent(write: Write): Promise<void> {
    const isAbsent = this.#histories[write.key]?.at(-1) === undefined;
    const operation = isAbsent ? this.#applied(write) : this.#operation(write);
    const code = await this.#write(operation, { ifAbsent: true }).catch(codeOf);
    assert.is(code, isAbsent ? undefined : 'THEMIS_VERSION_CONFLICT');
  }

  #clear(from: number, limit: number): Promise<void> {
    const present = this.#histories.slice(from).filter((history) => history.at(-1) !== undefined);
    for (const history of limit < 0 ? present : present.slice(0, limit)) history.push(undefined);
    return this.#db.clear({ gte: this.#name(from), lt: this.#range.lt, limit });
  }

  /** A read shows every write that was acknowledged before it, and no write called after it. */
  async #read(keys: readonly string[], read: Promise<(string | undefined)[]>): Promise<void> {
    const allowed = keys.map((name) => [...(this.#histories[this.#keys.indexOf(name)] ?? [])]);
    for (const [at, value] of (await read).entries()) {
      const shown = value?.trim();
      assert.ok(allowed[at]?.includes(shown), `${keys[at]} is ${shown}, not one of ${allowed[at]}`);
    }
  }

  /** A watch gets every put that is called after it, in the order of its key. */
  #watch(): void {
    const [watch, from] = [this.#db.watch(this.#range), this.#puts.length];
    this.#watches.push(async () => {
      const seen: string[] = [];
      for await (const { changes } of watch) {
        seen.push(...changes.map((change) => `${change.key}=${change.value}`));
        if (this.#keys.every((name) => seen.includes(`${name}=end`))) break;
      }
      for (const name of this.#keys) {
        const later = this.#puts.slice(from).filter((put) => put.startsWith(`${name}=`));
        const shown = seen.filter((put) => later.includes(put));
        assert.equal(shown, later);
      }
    });
  }
}

interface Form {
  readonly store: PublicStore;
  /** Values of this length go to the devices. */
  readonly largeBytes: number;
  /** The process at the other end of the connection. */
  readonly owner?: PublicStore;
}

/** Defers a task by so many turns of the event loop. */
function lagging(turns: number): (task: () => void) => void {
  return (task) => void setImmediate(turns === 1 ? task : () => lagging(turns - 1)(task));
}

const forms: Record<string, () => Promise<Form>> = {
  plain: async () => ({ store: (await openOn(newMachine(), onDevices)).store, largeBytes: 2_000 }),
  attached: async () => {
    const { store: owner } = await openOn(newMachine(), onDevices);
    const [near, far] = memoryFramePorts({ defer: setImmediate });
    serveStore(owner, far);
    const caller = new Caller(near, { timers: virtualTimers, keepAlive: keepProcessAlive });
    return {
      store: new RemoteStore(new DirectLink(caller)),
      largeBytes: 2_000,
      owner,
    };
  },
  replicas: async () => {
    const store = await openOnDisk(newDisk(), clusterOptions({ shards, inlineBytesMax: 300 }));
    return { store, largeBytes: 2_000 };
  },
  connect: async () => {
    const { store: owner, connect } = await serveCluster(newDisk(), clusterOptions({ shards }));
    const store = await connect((node) => lagging(node ** 2));
    return { store, largeBytes: limits.clusterInlineBytesMax + 1, owner };
  },
};

const [, , only] = process.argv;

for (const [name, open] of Object.entries(forms)) {
  if (only !== undefined && name !== only) continue;
  test(`${name}: calls that overlap act in their order`, async () => {
    const { store, largeBytes, owner } = await open();
    const db = await opened(new RemoteThemis(name, {}, async () => store));
    // A run costs ten times as much in a cluster.
    const numRuns = store.router === undefined ? 40 : 12;
    let runs = 0;
    const calls = fc.array(call, { maxLength: 24, size: 'max' });
    const property = fc.property(calls, (all) => {
      return new ModelRun(db, `${++runs}/`, largeBytes).run(all);
    });
    try {
      await fc.assert(property, { numRuns, endOnFailure: true });
    } finally {
      await db.close();
      await owner?.close();
    }
  });
}

test.run();
