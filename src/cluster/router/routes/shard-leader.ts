/**
 * Finds the node that leads a shard, and calls it. Some errors name the next leader; otherwise all
 * nodes are probed until one answers. Every retry of the router goes through here.
 *
 * With a policy, for nodes behind connections:
 *
 *   retry     the first one goes as soon as a leader is known, later ones after a random pause
 *   hedge     while the leader is silent the other nodes are probed; if one leads, the open calls
 *             that may be repeated go there without waiting for the first connection to fail
 *   breaker   a node that keeps failing is probed four times a second, and hints to it are ignored
 *   overload  reads and writes are refused while they arrive faster than the leader answers
 */

import {
  type CallPolicy,
  type LoadLimit,
  SilenceWatch,
} from '../../../network/resilience/index.ts';
import { groupOf, shardTitle } from '../../../protocols/metadata/index.ts';
import {
  assert,
  closingError,
  harmless,
  isLeaderLost,
  isThemisError,
  ThemisError,
} from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import {
  EventLoopRef,
  keepAlivePause,
  pause,
  RunDeadline,
  type Runtime,
} from '../../../runtime/io/index.ts';
import { foreignCause, type ShardService } from '../../../store/contract/index.ts';
import { type AwaitedAnswer, AwaitedAnswers } from './awaited-answers.ts';

export interface ShardLeaderDeps extends Pick<Runtime, 'timers' | 'keepAlive'> {
  readonly group: number;
  /** The group at each node that can be called. */
  readonly services: () => readonly ShardService[];
  /** How long a call waits for a leader, in milliseconds in which the process runs. */
  readonly leaderWaitMs: number;
  /** Called repeatedly while none of the nodes leads: the shard may have moved to others. */
  readonly leaderMissing?: (() => void) | undefined;
  /** In a client: every node is behind a connection. */
  readonly isClient?: boolean;
  /** Absent where all nodes are in this process. */
  readonly policy?: CallPolicy | undefined;
}

interface LeaderWaiter {
  readonly resolve: (service: ShardService) => void;
  readonly reject: (error: ThemisError) => void;
  readonly deadline: RunDeadline;
}

interface LeaderLoad {
  readonly reads: OpenReads;
  readonly writes: LoadLimit;
  readonly awaited: AwaitedAnswers;
  readonly silence: SilenceWatch;
}

/** The pause between two rounds of probes doubles up to this, in milliseconds. */
const probePauseMs = 32;
/** Enough rounds of probes to outlast an election. With a policy, later rounds are slower. */
const electionRounds = 64;
const outagePauseMs = 128;

/**
 * Invariants: one search runs at a time, and only while calls wait; the process is kept alive while
 * a call is open.
 */
export class ShardLeader {
  readonly #deps: ShardLeaderDeps;
  readonly #ref: EventLoopRef;
  readonly #waiters = new Set<LeaderWaiter>();
  readonly #load: LeaderLoad | null;
  readonly #onFound = new Set<(service: ShardService) => void>();
  /** Nodes with a pending probe of a hedge. */
  readonly #hedged = new Set<ShardService>();
  /** The node that answered last, or that an error named. */
  #leader: ShardService | null = null;
  #isNamed = false;
  #isSearching = false;
  /** Why nodes did not answer their last probe, by number. */
  readonly #probeFailures = new Map<number, ThemisError>();
  #calls = 0;
  #isClosed = false;

  constructor(deps: ShardLeaderDeps) {
    const { timers, keepAlive } = deps;
    this.#deps = deps;
    this.#ref = new EventLoopRef({ timers, keepAlive, isAsked: () => this.#calls > 0 });
    this.#load = deps.policy === undefined ? null : this.#loadUnder(deps.policy);
  }

  /** Counts the open writes of the router; null without a policy. */
  get writes(): LoadLimit | null {
    return this.#load?.writes ?? null;
  }

  /** The latency of a read without load, in milliseconds; 0 if it is not known. */
  get usualMs(): number {
    return this.#load?.reads.limit.usualMs ?? 0;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  get group(): number {
    return this.#deps.group;
  }

  get services(): readonly ShardService[] {
    return this.#deps.services();
  }

  /** The last known leader; a local node that leads takes precedence. */
  get current(): ShardService | null {
    if (this.#deps.isClient === true) return this.#leader;
    const served = this.served ?? this.services.find(({ version }) => version !== null);
    return served ?? this.#leader;
  }

  /** The node that answered last, if it is in this process and still has the leader role. */
  get served(): ShardService | null {
    const leader = this.#leader;
    return leader !== null && leader.version !== null ? leader : null;
  }

  /** Calls the current leader without waiting. Throws THEMIS_UNAVAILABLE when there is none. */
  callNow<T>(work: (service: ShardService) => T): T {
    const { current } = this;
    try {
      if (current !== null) return work(current);
    } catch (error) {
      if (!isThemisError(error, 'THEMIS_NOT_LEADER')) throw error;
    }
    const message = `${shardTitle(this.group)} has no leader now; retry, or use a call that waits for one.`;
    throw new ThemisError('THEMIS_UNAVAILABLE', message);
  }

  /** Keeps the process alive until the matching call of `answered`. */
  asked(): void {
    this.#calls++;
    this.#ref.keep();
    this.#deps.policy?.countCall();
  }

  answered(): void {
    assert(this.#calls > 0, 'a call that is answered was counted');
    this.#calls--;
  }

  /** Resolves when a leader has answered an empty read. */
  async whenFound(): Promise<void> {
    await this.call((service) => service.getMany([], { kind: 'newest' }));
  }

  /** Reads the newest value of one key. */
  async get(key: Uint8Array): Promise<Buffer | undefined> {
    return (await this.call((service) => service.getMany([key], { kind: 'newest' })))[0];
  }

  /** Looks for the leader for `waitMs` at most; resolves with whether one is known. */
  async seek(waitMs: number): Promise<boolean> {
    this.asked();
    try {
      if (this.#leader !== null) return true;
      return Boolean(await this.#found(waitMs).catch(harmless('the next call reports it')));
    } finally {
      this.answered();
    }
  }

  /** Sends the first call to this node, without a search. */
  suggest(node: number | undefined): void {
    this.#leader ??= this.services.find((service) => service.node === node) ?? null;
  }

  /** Calls back whenever a probe finds the leader. */
  onFound(listener: (service: ShardService) => void): void {
    this.#onFound.add(listener);
  }

  /**
   * `call` for a short read that leaves nothing open at the node: it may be refused with
   * THEMIS_OVERLOADED, and may run at two nodes at once.
   */
  read<T>(work: (service: ShardService) => Promise<T>): Promise<T> {
    if (this.#load === null) return this.call(work);
    const { reads } = this.#load;
    const refusal = reads.limit.refusal();
    if (refusal !== null) return refusal;
    return new Promise((resolve, reject) => {
      void this.#send(reads, reads.add(work, resolve as OpenRead['resolve'], reject));
    });
  }

  /**
   * Calls the leader, and the next one when it has lost its leadership before the answer. `work`
   * may still run at a silent leader while it is repeated: see `unlessDeposed`.
   */
  call<T>(work: (service: ShardService) => Promise<T>, discard?: (late: T) => void): Promise<T> {
    if (this.#load === null) return this.callToEnd(work);
    return this.callToEnd((service) => this.unlessDeposed(service, work(service), discard));
  }

  /**
   * The answer of a call that may be repeated. Rejects with THEMIS_NOT_LEADER as soon as another
   * node leads; `discard` then gets the answer, if it still comes.
   */
  unlessDeposed<T>(
    service: ShardService,
    answer: Promise<T>,
    discard?: (late: T) => void,
  ): Promise<T> {
    return this.#awaited({ service, answer, discard, isPoll: false });
  }

  /** `unlessDeposed` for a call that a healthy leader holds back until something happens. */
  polled<T>(service: ShardService, answer: Promise<T>): Promise<T> {
    return this.#awaited({ service, answer, isPoll: true });
  }

  /**
   * `call` for work that is repeated only after it has failed, however silent its node is. Long
   * work gives `progress`: after an attempt that has changed it, the time for retries starts again.
   */
  async callToEnd<T>(
    work: (service: ShardService) => Promise<T>,
    progress?: () => number,
  ): Promise<T> {
    this.asked();
    try {
      const known = this.#leader;
      if (known !== null) {
        try {
          return await work(known);
        } catch (error) {
          if (!this.isLost(known, error)) throw error;
          this.countRetries('read');
        }
      }
      return await this.#callNext(work, progress);
    } finally {
      this.answered();
    }
  }

  /**
   * Whether another node may answer the failed call. If so, drops `service` as the known leader.
   */
  isLost(service: ShardService, error: unknown): boolean {
    if (!isLeaderLost(error)) return false;
    if (this.#leader !== service) return true;
    const { leader } = error.hints;
    const named = this.services.find(({ node }) => node === leader && node !== service.node);
    // Follows one hint only: it may have come from a node that is cut off.
    this.#leader = this.#isNamed || named === undefined || this.#isFailing(named) ? null : named;
    this.#isNamed = this.#leader !== null;
    return true;
  }

  /** Waits before the leader is asked again: `pauseMs`, or with a policy at least half of it. */
  pause(pauseMs: number): Promise<void> {
    return keepAlivePause(this.#deps, this.#deps.policy?.jittered(pauseMs) ?? pauseMs);
  }

  /** Waits before the next retry of a call that has failed `failures` times, last with `error`. */
  async backOff(failures: number, error: unknown): Promise<void> {
    const { policy } = this.#deps;
    if (policy === undefined || failures < 2) return;
    const hasNodeFailed = isThemisError(error) && nodeFailures.has(error.code);
    await keepAlivePause(this.#deps, policy.leaderPauseMs(failures - 2, hasNodeFailed));
  }

  countRetries(methods: 'read' | 'write'): void {
    this.#deps.policy?.metrics.retries[methods].inc();
  }

  close(): void {
    this.#isClosed = true;
    this.#ref.release();
    this.#load?.silence.stop();
    this.#load?.awaited.close();
    this.#rejectAll(closingError());
  }

  #awaited<T>(call: AwaitedAnswer<T>): Promise<T> {
    if (this.#load === null || this.#isClosed || !call.service.isRemote) return call.answer;
    const { awaited } = this.#load;
    const answer = awaited.add(call);
    const leader = this.#leader;
    if (leader !== null && leader.node !== call.service.node) awaited.keepOnly(leader);
    return answer;
  }

  /** Does the work of `call` without its two promises. The first answer settles the read. */
  async #send(reads: OpenReads, read: OpenRead): Promise<void> {
    const known = this.#leader;
    this.asked();
    try {
      let value: unknown;
      try {
        value = await (known === null ? this.#callNext(read.work) : read.work(known));
      } catch (error) {
        if (known === null || !this.isLost(known, error) || !read.isOpen) throw error;
        this.countRetries('read');
        value = await this.#callNext(read.work);
      }
      if (reads.end(read)) read.resolve(value);
    } catch (error) {
      if (reads.end(read)) read.reject(error);
    } finally {
      this.answered();
    }
  }

  async #callNext<T>(
    work: (service: ShardService) => Promise<T>,
    progress?: () => number,
  ): Promise<T> {
    const { timers, leaderWaitMs } = this.#deps;
    let deadline = new RunDeadline(timers, leaderWaitMs);
    try {
      for (let failures = 1; ; failures++) {
        const service = this.#leader ?? (await this.#found(leaderWaitMs));
        const before = progress?.();
        try {
          return await work(service);
        } catch (error) {
          if (!this.isLost(service, error)) throw error;
          if (this.#isClosed) throw closingError();
          if (progress?.() !== before) {
            deadline.cancel();
            deadline = new RunDeadline(timers, leaderWaitMs);
          }
          if (deadline.isPassed) throw this.#unavailable(error);
          this.countRetries('read');
          await this.backOff(failures, error);
          if (this.#isClosed) throw closingError();
        }
      }
    } finally {
      deadline.cancel();
    }
  }

  #found(waitMs: number): Promise<ShardService> {
    if (this.#isClosed) return Promise.reject(closingError());
    return new Promise((resolve, reject) => {
      const deadline = new RunDeadline(this.#deps.timers, waitMs, () => {
        this.#waiters.delete(waiter);
        reject(this.#unavailable());
      });
      const waiter = { resolve, reject, deadline };
      this.#waiters.add(waiter);
      if (!this.#isSearching) void this.#search();
    });
  }

  async #search(): Promise<void> {
    assert(!this.#isSearching, 'one search runs at a time');
    this.#isSearching = true;
    const { timers, policy, leaderMissing } = this.#deps;
    /** Nodes with a pending probe; some answer late or never. */
    const asked = new Set<ShardService>();
    for (let round = 0; this.#waiters.size > 0; round++) {
      for (const service of this.services) void this.#probe(service, asked);
      const isOutage = policy !== undefined && round >= electionRounds;
      const pauseMs = isOutage ? outagePauseMs : Math.min(2 ** round, probePauseMs);
      await pause(timers, policy?.jittered(pauseMs) ?? pauseMs);
      if (pauseMs >= probePauseMs && this.#waiters.size > 0) leaderMissing?.();
    }
    this.#isSearching = false;
  }

  /**
   * Sends an empty read at the newest version, which only a leader answers, unless the node is
   * among `asked` or its breaker refuses. Resolves with whether the node leads.
   */
  async #probe(service: ShardService, asked: Set<ShardService>): Promise<boolean> {
    if (asked.has(service)) return false;
    const breakers = this.#deps.policy?.breakers;
    // The call counts as a last resort, because this node may be the only leader.
    const admission = breakers?.admit(peerName(service), true) ?? 'call';
    if (admission === 'refused') return false;
    let failure: ThemisError | null = null;
    let refusal: ThemisError | null = null;
    asked.add(service);
    try {
      await service.getMany([], { kind: 'newest' });
      this.#leads(service);
      return true;
    } catch (error) {
      if (isThemisError(error, 'THEMIS_UNAVAILABLE')) failure = error;
      if (isThemisError(error) && refusals.has(error.code)) refusal = error;
      return false;
    } finally {
      asked.delete(service);
      breakers?.settle(peerName(service), admission, failure === null ? 'success' : 'failure');
      if (refusal !== null) this.#refusedBy(service, refusal);
      else if (failure === null) this.#probeFailures.delete(service.node);
      else this.#probeFailures.set(service.node, failure);
    }
  }

  /** Calls stop waiting when each node either refuses the certificate or does not answer. */
  #refusedBy(service: ShardService, refusal: ThemisError): void {
    this.#probeFailures.set(service.node, refusal);
    if (this.services.every(({ node }) => this.#probeFailures.has(node))) this.#rejectAll(refusal);
  }

  #rejectAll(error: ThemisError): void {
    for (const { reject, deadline } of this.#waiters) {
      deadline.cancel();
      reject(error);
    }
    this.#waiters.clear();
  }

  #leads(service: ShardService): void {
    const former = this.#leader;
    this.#leader = service;
    this.#isNamed = false;
    for (const { resolve, deadline } of this.#waiters) {
      deadline.cancel();
      resolve(service);
    }
    this.#waiters.clear();
    if (this.#load === null || this.#isClosed) return;
    const { reads, awaited } = this.#load;
    awaited.keepOnly(service);
    const isNew = former !== null && former !== service;
    if (isNew) for (const read of reads.all()) void this.#send(reads, read);
    for (const listener of this.#onFound) listener(service);
  }

  #loadUnder(policy: CallPolicy): LeaderLoad {
    const busy = (): void => silence.start();
    const reads = policy.newLimit(`Reads of shard ${groupOf(this.group)}`, busy);
    const writes = policy.newLimit(`Writes to shard ${groupOf(this.group)}`, busy);
    const awaited = new AwaitedAnswers(policy.timers, busy);
    const silence = new SilenceWatch(policy, [reads, writes, awaited], (silentMs) => {
      void this.#hedge(policy, silentMs);
    });
    return { reads: new OpenReads(reads), writes, awaited, silence };
  }

  /** Probes the other nodes. During an election this costs no retry budget, which would run out. */
  async #hedge(policy: CallPolicy, silentMs: number): Promise<void> {
    const others = this.services.filter((service) => service !== this.#leader);
    if (this.#isSearching || others.length === 0) return;
    if (silentMs > limits.leaderPollMs && !policy.takeBudget()) return;
    const leads = await Promise.all(others.map((one) => this.#probe(one, this.#hedged)));
    policy.metrics.hedges[leads.includes(true) ? 'won' : 'lost'].inc();
  }

  #isFailing(service: ShardService): boolean {
    return this.#deps.policy?.breakers.isOpen(peerName(service)) === true;
  }

  #unavailable(cause?: unknown): ThemisError {
    const nodes = this.services.map(({ node }) => node);
    const failures = nodes.map((node) => this.#probeFailures.get(node));
    const [foreign = null, ...others] = failures.map(foreignCause);
    if (foreign !== null && !others.includes(null)) return foreign;
    const failure = failures.find((one) => one !== undefined);
    const why = failure === undefined ? '' : ` ${failure.message}`;
    return new ThemisError(
      'THEMIS_UNAVAILABLE',
      `${shardTitle(this.group)} has no leader that answers (asked: nodes ${nodes.join(', ')}); ` +
        `a majority that agrees is needed.${why} Nothing was done; retry, or bring nodes back.`,
      cause ?? failure,
    );
  }
}

/** The name of a node at the breakers. */
export function peerName({ node }: Pick<ShardService, 'node'>): string {
  return `Node ${node}`;
}

const refusals: ReadonlySet<string> = new Set([
  'THEMIS_UNAUTHENTICATED',
  'THEMIS_PERMISSION_DENIED',
]);
const nodeFailures: ReadonlySet<string> = new Set(['THEMIS_UNAVAILABLE', 'THEMIS_OUTCOME_UNKNOWN']);

interface OpenRead {
  readonly work: (service: ShardService) => Promise<unknown>;
  readonly resolve: (value: unknown) => void;
  readonly reject: (error: unknown) => void;
  isOpen: boolean;
  older: OpenRead | null;
  newer: OpenRead | null;
}

/**
 * Reads without an answer. A linked list: a Set would hash an object for every get.
 *
 * Invariant: a read is in the list, and counted by the load limit, exactly while it is open.
 */
class OpenReads {
  readonly limit: LoadLimit;
  #newest: OpenRead | null = null;

  constructor(limit: LoadLimit) {
    this.limit = limit;
  }

  add(work: OpenRead['work'], resolve: OpenRead['resolve'], reject: OpenRead['reject']): OpenRead {
    const older = this.#newest;
    const read: OpenRead = { work, resolve, reject, isOpen: true, older, newer: null };
    if (older !== null) older.newer = read;
    this.#newest = read;
    this.limit.began();
    return read;
  }

  /** False for a read that has ended before. */
  end(read: OpenRead): boolean {
    if (!read.isOpen) return false;
    const { older, newer } = read;
    assert(newer !== null || this.#newest === read, 'an open read is in the list');
    if (older !== null) older.newer = newer;
    if (newer !== null) newer.older = older;
    else this.#newest = older;
    read.isOpen = false;
    read.older = null;
    read.newer = null;
    this.limit.ended();
    return true;
  }

  /** Oldest first. */
  all(): OpenRead[] {
    const reads: OpenRead[] = [];
    for (let read = this.#newest; read !== null; read = read.older) reads.push(read);
    return reads.reverse();
  }
}
