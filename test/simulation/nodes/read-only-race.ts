/**
 * Races of a transaction that reads a key of one shard and writes other shards, at a node that
 * leads them all. A schedule orders its commit, a write of the key, failovers, reads and the pauses
 * of a cut. All calls of a race must be strictly serializable.
 */
import type { ClientStore } from '../../../src/api/client/client-store.ts';
import { pauseShards } from '../../../src/cluster/router/cuts/paused-shards.ts';
import type { Themis } from '../../../src/index.ts';
import { fenceKeyOf, type Lease } from '../../../src/protocols/leases/index.ts';
import { Participant } from '../../../src/protocols/transaction/participant/participant.ts';
import { codeOf, Deferred, must } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import type { RandomStream } from '../../../src/runtime/io/index.ts';
import { loadKernel } from '../../../src/runtime/kernel/index.ts';
import type { PausedShard, ShardService } from '../../../src/store/contract/index.ts';
import { type ClientRecord, judge } from '../../../src/tools/chaos/workloads/observations.ts';
import { readSomehow, storeReads } from '../../../src/tools/chaos/workloads/reads.ts';
import { isAbort, type ListStep, rangeOf } from '../../../src/tools/checker/index.ts';
import { SimClock } from '../sim-clock.ts';
import type { DirectedCluster } from './directed-cluster.ts';
import { publicStoreOf } from './isolation-user.ts';
import { SimClientProcess } from './sim-client-process.ts';
import type { SimMachine } from './sim-machine.ts';

export const failovers = [
  'hand over the read shard',
  'hand over the home shard',
  'depose the leader of the read shard',
  'kill the leader',
] as const;

/** A backup, a restore point and a watch since a snapshot begin with a snapshot. */
export const readWays = ['get', 'getMany', 'scan', 'snapshot', 'two-phase', 'percolator'] as const;
type ReadWay = (typeof readWays)[number];

export type Step =
  | (typeof failovers)[number]
  /** The transaction has read its key before the first step. */
  | 'commit'
  /** Until this step the home shard's part waits, as for its session or for room in the log. */
  | 'log the late part'
  /** Delays the messages of the next leader to this one, and so its recovery. */
  | 'delay the successor'
  | 'overwrite'
  /** A transaction that reads the home shard's key, and so invites a write skew. */
  | 'read and overwrite'
  /** With this step, the read key has a TTL. */
  | 'expire'
  /** With this step, the read key is the fence of a lease that the transaction names. */
  | 'release the lease'
  | 'read'
  /** The cluster then takes no further race. */
  | 'split the read shard'
  /** Fails if the split ends. */
  | 'find the split waiting'
  | 'pause the read shard'
  | 'pause the other shards';

export const shards = [1, 2, 3] as const;
const [home, , readShard] = shards;
/** The time that a step gets for its call or its election. Then the next step begins beside it. */
const stepMs = 100;
const successorLateMs = 400;
/** Ends after the steps up to a commit, and before a delayed successor can abort that commit. */
const ttlMs = 2.5 * stepMs;
/** Longer than the split of an idle shard, and shorter than the wait for an abandoned commit. */
const splitMs = 1_500;
const { kernel } = loadKernel();

interface Client {
  readonly db: Themis;
  readonly store: ClientStore;
}

/** One process would order their calls. */
type Clients = Readonly<Record<'writer' | 'reader', Client>>;

export function clientsOf(cluster: DirectedCluster): Clients {
  const { land, machines, run } = cluster;
  const { scheduler, note, fail } = run;
  const connect = (name: string): Client => {
    const places = machines.map(({ address }) => address);
    const own = { name, places, kernel, random: run.random.stream(name), lost: () => null };
    const process = new SimClientProcess({ ...own, scheduler, land, note, fail });
    run.until(10_000, 'it connects', () => (process.store === null ? 'it does not' : null));
    const store = must(process.store, 'it is connected');
    return { store, db: cluster.wait(publicStoreOf(store, scheduler)) };
  };
  return { writer: connect('writer'), reader: connect('reader') };
}

export interface RacePlan {
  /** Unique in the cluster. */
  readonly prefix: string;
  readonly schedule: readonly Step[];
  /** The shards that the transaction writes beside its home, which may include the read shard. */
  readonly alsoWritten: readonly number[];
  /** The choices of the step `read`. */
  readonly ways: readonly ReadWay[];
  readonly random: RandomStream;
}

export class ReadOnlyRace {
  readonly #cluster: DirectedCluster;
  readonly #clients: Clients;
  readonly #plan: RacePlan;
  readonly #readKey: string;
  readonly #written: readonly string[];
  readonly #leader: SimMachine;
  readonly #successor: SimMachine;
  readonly #history: ClientRecord[] = [];
  readonly #calls: Promise<void>[] = [];
  readonly #pauses = new Map<ShardService, Promise<PausedShard>>();
  readonly #mayCommit = new Deferred<void>();
  readonly #mayLog = new Deferred<void>();
  readonly #repairs: (() => void)[] = [];
  #lease: Lease | null = null;
  #isReleased = false;
  #expiredAtMs = 0;
  #cutBeganAt = 0;
  #ticks = 0;

  constructor(cluster: DirectedCluster, clients: Clients, plan: RacePlan) {
    this.#cluster = cluster;
    this.#clients = clients;
    this.#plan = plan;
    this.#readKey = this.#keyIn(readShard, `${plan.prefix}read/`);
    this.#written = [home, ...plan.alsoWritten].map((shard) => {
      return this.#keyIn(shard, `${plan.prefix}written/`);
    });
    this.#leader = cluster.leaderOf(home);
    const others = cluster.machines.filter((one) => one !== this.#leader);
    this.#successor = must(others[plan.random.below(others.length)], 'there are followers');
  }

  /** Throws the anomalies. Returns the names of the calls that succeeded. */
  run(): string[] {
    const cluster = this.#cluster;
    const { schedule } = this.#plan;
    this.#gatherLeaders();
    if (schedule.includes('expire')) this.#putExpiring();
    if (schedule.includes('release the lease')) this.#acquireLease();
    try {
      if (schedule.includes('log the late part')) this.#delayHomePart();
      this.#await(this.#transaction());
      for (const step of schedule) this.#steps[step]();
    } finally {
      for (const repair of this.#repairs) repair();
    }
    cluster.wait(Promise.all(this.#calls));
    cluster.whenWhole();
    if (schedule.includes('split the read shard')) {
      cluster.run.until(30_000, 'the shard splits', () => (this.#isSplit() ? null : 'it has not'));
    }
    cluster.wait(this.#read('getMany'));
    const [anomaly] = judge(this.#history);
    if (anomaly !== undefined)
      throw new Error(`isolation: ${schedule.join(', ')}: ${anomaly.text}`);
    return this.#history.flatMap((one) => {
      return one.kind === 'call' && one.outcome === 'committed' ? [one.call] : [];
    });
  }

  readonly #steps: Record<Step, () => void> = {
    commit: () => this.#release(this.#mayCommit),
    'log the late part': () => this.#release(this.#mayLog),
    'delay the successor': () => {
      const link = [this.#successor.address, this.#leader.address] as const;
      this.#cluster.land.delay(...link, successorLateMs);
      this.#repairs.push(() => this.#cluster.land.delay(...link, 0));
    },
    'hand over the read shard': () => this.#handOver(readShard),
    'hand over the home shard': () => this.#handOver(home),
    'depose the leader of the read shard': () => this.#depose(),
    'kill the leader': () => {
      this.#leader.end('killed');
      this.#repairs.push(() => this.#leader.start());
      for (const shard of shards) this.#cluster.leaderOf(shard);
    },
    overwrite: () => this.#await(this.#overwrite()),
    'read and overwrite': () => this.#await(this.#readAndOverwrite()),
    expire: () => this.#expire(),
    'release the lease': () => this.#await(this.#releaseLease()),
    read: () => {
      const { ways, random } = this.#plan;
      this.#await(this.#read(must(ways[random.below(ways.length)], 'it is an index')));
    },
    'split the read shard': () => {
      this.#cluster.wait(this.#cluster.change({ kind: 'split', shard: readShard }));
    },
    'find the split waiting': () => {
      this.#cluster.pass(splitMs);
      if (this.#isSplit()) throw new Error('the split did not wait for a part');
    },
    'pause the read shard': () => this.#pause([readShard]),
    'pause the other shards': () => this.#pause(shards.filter((shard) => shard !== readShard)),
  };

  /** Also opens the leader's sessions, for which the parts would wait. */
  #gatherLeaders(): void {
    const cluster = this.#cluster;
    const elsewhere = () => shards.filter((shard) => cluster.leaderOf(shard) !== this.#leader);
    while (elsewhere().length > 0) {
      for (const shard of elsewhere()) cluster.leaderOf(shard).handOver(shard, this.#leader);
      cluster.pass(stepMs);
    }
    const keys = shards.map((shard) => this.#keyIn(shard, 'sessions/'));
    cluster.wait(cluster.db.batch(keys.map((key) => ({ type: 'put', key, value: '' }))));
  }

  #isSplit(): boolean {
    const events = this.#cluster.machines.flatMap((machine) => machine.events);
    return events.some(({ event }) => event === 'split ended');
  }

  #putExpiring(): void {
    this.#cluster.wait(this.#clients.writer.db.put(this.#readKey, '', { ttlMs }));
    this.#expiredAtMs = this.#cluster.nowMs + ttlMs + 1;
  }

  /** The history has the expiry as a write that began before all calls. */
  #expire(): void {
    const appends = [appendTo(this.#readKey)];
    this.#cluster.pass(Math.max(0, this.#expiredAtMs - this.#cluster.nowMs));
    this.#await(this.#record('expiry', appends, async () => appends, 0));
  }

  #acquireLease(): void {
    const name = this.#keyIn(readShard, `${this.#plan.prefix}lease/`, fenceKeyOf);
    this.#lease = this.#cluster.wait(this.#clients.writer.db.lease(name));
  }

  #releaseLease(): Promise<void> {
    const appends = [appendTo(this.#readKey)];
    return this.#record('release', appends, async () => {
      await must(this.#lease, 'it was acquired').release();
      this.#isReleased = true;
      return appends;
    });
  }

  /** The read key has its append once it has expired, or else once it has a value. */
  #found(key: string, value: string | undefined): ListStep {
    const expires = key === this.#readKey && this.#expiredAtMs > 0;
    return { f: 'read', key, list: (value === undefined) === expires ? [1] : [] };
  }

  #delayHomePart(): void {
    const { stage } = Participant.prototype;
    const mayLog = this.#mayLog.promise;
    Participant.prototype.stage = function (...all) {
      const [, , others] = all;
      const log = () => stage.apply(this, all);
      return others.length > 0 ? mayLog.then(log) : log();
    };
    this.#repairs.push(() => {
      Participant.prototype.stage = stage;
    });
  }

  #handOver(shard: number): void {
    this.#leader.handOver(shard, this.#successor);
    this.#passUntil(() => this.#leadersOf(shard).includes(this.#successor));
  }

  /** The leader receives no message of that shard. So it abandons its transfer, and leads on. */
  #depose(): void {
    const replica = this.#leader.replicaOf(readShard);
    if (replica === undefined) return;
    const { step } = replica;
    replica.step = (event, ...rest) => {
      step.call(replica, event.type === 'message' ? { type: 'tick' } : event, ...rest);
    };
    this.#repairs.push(() => {
      replica.step = step;
    });
    this.#handOver(readShard);
    this.#cluster.pass(limits.transferMs + stepMs);
  }

  #transaction(): Promise<void> {
    const appends = this.#written.map(appendTo);
    const lease = this.#lease;
    const options = lease === null ? {} : { lease: { name: lease.name, token: lease.token } };
    return this.#record('transaction', appends, () =>
      this.#cluster.db.transaction(async (tx) => {
        const value = lease === null ? await tx.get(this.#readKey) : undefined;
        await this.#mayCommit.promise;
        for (const key of this.#written) await tx.put(key, '1');
        return [this.#found(this.#readKey, value), ...appends];
      }, options),
    );
  }

  #overwrite(): Promise<void> {
    const appends = [appendTo(this.#readKey)];
    return this.#record('put', appends, async () => {
      await this.#clients.writer.db.put(this.#readKey, '1');
      return appends;
    });
  }

  #readAndOverwrite(): Promise<void> {
    const [key = ''] = this.#written;
    const appends = [appendTo(this.#readKey)];
    return this.#record('rival', appends, () =>
      this.#clients.writer.db.transaction(async (tx) => {
        const value = await tx.get(key);
        await tx.put(this.#readKey, '1');
        return [this.#found(key, value), ...appends];
      }),
    );
  }

  #read(way: ReadWay): Promise<void> {
    const { db } = this.#clients.reader;
    const { prefix, random } = this.#plan;
    const [first = ''] = this.#written;
    const wanted = { keys: [this.#readKey, ...this.#written], range: rangeOf(prefix) };
    // No read returns a fence. A read that begins after the release counts as one that finds it.
    const keys = this.#lease === null ? wanted.keys : this.#written;
    const released = this.#isReleased ? [this.#found(this.#readKey, '1')] : [];
    return this.#record(way, [], async () => {
      if (way === 'get') return [this.#found(first, await db.get(first))];
      const deps = { random, pause: async () => undefined };
      const found = await (way === 'two-phase' || way === 'percolator'
        ? db.transaction((tx) => readSomehow(tx, wanted, deps), { protocol: way })
        : storeReads[way](db, wanted, deps));
      return [...released, ...keys.map((key) => this.#found(key, found.get(key)))];
    });
  }

  /** The messages of a cut may arrive at any time. With the last pause, the cut goes on as usual. */
  #pause(paused: readonly number[]): void {
    const { store } = this.#clients.reader;
    this.#cutBeganAt ||= ++this.#ticks;
    for (const shard of paused) {
      const leaders = this.#leadersOf(shard);
      const machine = leaders[this.#plan.random.below(Math.max(1, leaders.length))];
      const node = machine?.replicaOf(shard)?.leader;
      const { services } = store.routeTo(shard).leader;
      const service = services.find((one) => one.node === node) ?? must(services[0], 'a replica');
      const pause = service.pause(limits.shardPauseMsMax);
      this.#pauses.set(service, pause);
      this.#await(pause.then(ignore, ignore));
    }
    if (this.#pauses.size < shards.length) return;
    this.#await(this.#record('cut', [], () => this.#readCut(), this.#cutBeganAt));
  }

  async #readCut(): Promise<ListStep[]> {
    const { store } = this.#clients.reader;
    const pauseAt = (service: ShardService) => must(this.#pauses.get(service), 'it was called');
    const clock = new SimClock(this.#cluster.run.scheduler, 1, 0);
    const cut = pauseShards([...this.#pauses.keys()], pauseAt, false, clock);
    const read = async (key: string): Promise<ListStep> => {
      const bytes = Buffer.from(key);
      const held = cut.shards.find(({ service }) => service.group === store.shardOf(bytes));
      const [value] = await must(held, 'the cut has every shard').getMany([bytes]);
      return this.#found(key, value?.toString());
    };
    try {
      await cut.taken;
      return await Promise.all([this.#readKey, ...this.#written].map(read));
    } finally {
      for (const shard of cut.shards) shard.release();
    }
  }

  async #record(
    call: string,
    appends: ListStep[],
    work: () => Promise<ListStep[]>,
    invokedAt = ++this.#ticks,
  ): Promise<void> {
    const begun = { kind: 'call', process: invokedAt, id: 0, call, invokedAt, torn: [] } as const;
    try {
      const steps = await work();
      this.#history.push({ ...begun, steps, outcome: 'committed', returnedAt: ++this.#ticks });
    } catch (error) {
      const outcome = isAbort(error) ? 'aborted' : 'unknown';
      this.#history.push({ ...begun, steps: appends, outcome, returnedAt: null });
      this.#history.push({ kind: 'failure', call, code: codeOf(error) ?? null, text: `${error}` });
    }
  }

  #release(gate: Deferred<void>): void {
    gate.resolve();
    this.#cluster.pass(this.#plan.random.float() * stepMs);
  }

  #await(call: Promise<void>): void {
    let hasEnded = false;
    const ended = call.then(() => {
      hasEnded = true;
    });
    this.#calls.push(ended);
    this.#passUntil(() => hasEnded);
  }

  #passUntil(isDone: () => boolean): void {
    const { run, nowMs } = this.#cluster;
    run.scheduler.run(nowMs + stepMs, () => isDone() || run.hasFailed);
  }

  /** Includes a leader that is deposed and has not noticed. */
  #leadersOf(shard: number): SimMachine[] {
    return this.#cluster.machines.filter((machine) => {
      const role = machine.replicaOf(shard)?.role;
      return role?.kind === 'leader' && role.ready;
    });
  }

  #keyIn(
    shard: number,
    prefix: string,
    storedAs = (name: string): Uint8Array => Buffer.from(name),
  ): string {
    const { store } = this.#clients.reader;
    for (let at = 0; ; at++) {
      if (store.shardOf(storedAs(`${prefix}${at}`)) === shard) return `${prefix}${at}`;
    }
  }
}

/** Each key is a list that gets one append. */
function appendTo(key: string): ListStep {
  return { f: 'append', key, value: 1 };
}

function ignore(): void {}
