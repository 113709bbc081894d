/**
 * Compares the replicas of the groups that this node leads: daily, and on demand. The progress of
 * each group is a record in the store, so that it outlives restarts and changes of the leader.
 */
import { votersOf } from '../../../protocols/consensus/index.ts';
import { type BackgroundPass, RateLimit } from '../../../runtime/background/index.ts';
import {
  harmless,
  isThemisError,
  plural,
  SerialQueue,
  ThemisError,
} from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { pause, within } from '../../../runtime/io/index.ts';
import { probeKeysStart } from '../../../storage/state/index.ts';
import {
  type ComparisonRequest,
  notLeader,
  type ShardComparison,
} from '../../../store/contract/index.ts';
import { capitalized, differenceText, groupName, named } from '../../../store/health/index.ts';
import { Duty, type NodeContext } from '../directory/node-context.ts';
import type { NodePeers } from '../peers/node-peers.ts';
import { type ComparedGroup, ComparisonPass } from './comparison-pass.ts';

/** The record of a group's newest pass. */
interface PassProgress {
  readonly beganMs: number;
  /** See ComparisonPass. */
  readonly agreedUpTo: string | null;
}

/** Invariants: a node runs one pass at a time; the daily pass yields to a demanded one. */
export class ReplicaComparisons {
  readonly #node: NodeContext;
  readonly #peers: NodePeers;
  readonly #duty: Duty;
  readonly #passes = new SerialQueue();
  readonly #firstDueMs: number;
  /** By group: when its record is read again (monotonic). */
  readonly #dueMs = new Map<number, number>();
  /** By group: a difference that no rebuild repairs. */
  readonly #findings = new Map<number, string>();
  #demands = 0;
  #dailyPass: BackgroundPass | null = null;

  constructor(node: NodeContext, peers: NodePeers) {
    this.#node = node;
    this.#peers = peers;
    this.#duty = new Duty(node, 'The comparison of replicas');
    this.#firstDueMs = node.environment.clock.monotonicMs() + limits.comparisonDelayMs;
  }

  /** Sentences for health(). They name no key, because callers without a role see them. */
  get findings(): string[] {
    return [...this.#findings].flatMap(([group, finding]) => (this.#leads(group) ? finding : []));
  }

  /** Call it once per round. */
  poll(): void {
    const { readyEngine: engine, environment } = this.#node;
    if (engine === null || engine.isReadOnly) return;
    this.#duty.run(async () => {
      for (const { group, digests } of engine.node.hosts) {
        const dueMs = this.#dueMs.get(group) ?? this.#firstDueMs;
        const isDue = environment.clock.monotonicMs() >= dueMs || digests?.isDue === true;
        if (!this.#leads(group)) this.#forget(group);
        else if (isDue && this.#hasPeers(group)) {
          await this.#passes.take(() => this.#daily(group, digests?.isDue === true));
        }
      }
    });
  }

  /** Has the leaders compare one shard, or all. Throws THEMIS_CONFIG_INVALID for an unknown one. */
  async compare(shard: number | null): Promise<ShardComparison[]> {
    const all = Array.from({ length: this.#node.record.membership.groups }, (_, group) => group);
    if (shard !== null && !all.includes(shard)) {
      throw new ThemisError('THEMIS_CONFIG_INVALID', `The cluster has no shard ${shard}.`);
    }
    const results: ShardComparison[] = [];
    for (const group of shard === null ? all : [shard]) results.push(await this.#atLeader(group));
    return results;
  }

  /** Answers a request of another node, or of this one. */
  async answer(request: ComparisonRequest): Promise<unknown> {
    const { group } = request;
    if (request.kind === 'pass') return this.#demanded(group);
    const host = this.#node.startedEngine?.node.hosts[group];
    if (!host?.digests) {
      throw new ThemisError('THEMIS_UNAVAILABLE', 'Its state is not open, or is being rebuilt.');
    }
    if (request.kind === 'digest') return host.digests.digest(request.id);
    if (request.kind === 'expect') {
      host.digests.expect(request.id, request.query, request.isRequested);
    }
    if (request.kind === 'rebuild') host.driver.stateDiverged(group, request.index);
    return null;
  }

  /** Tries the members in turn. Without a leader that can compare, no replica is compared. */
  async #atLeader(group: number): Promise<ShardComparison> {
    const { record, environment } = this.#node;
    const uncompared = new Map<number, string>();
    for (let waitedMs = 0; waitedMs < limits.leaderWaitMs; waitedMs += limits.comparisonRetryMs) {
      const { shards, nodes } = record.membership;
      const members = shards.find(({ shard }) => shard === group)?.members;
      for (const node of members ?? nodes.map((one) => one.node)) {
        try {
          return (await this.#ask(node, { kind: 'pass', group })) as ShardComparison;
        } catch (error) {
          if (!isThemisError(error)) throw error;
          const isFollower = error.code === 'THEMIS_NOT_LEADER';
          uncompared.set(node, isFollower ? 'No leader ran the comparison.' : error.message);
        }
      }
      await pause(environment.timers, limits.comparisonRetryMs);
    }
    const nothing = { differences: [], unlistedKeys: 0, rebuilt: [] };
    const whys = [...uncompared].map(([node, why]) => ({ node, why }));
    return { shard: group, result: 'incomplete', ...nothing, uncompared: whys };
  }

  async #demanded(group: number): Promise<ShardComparison> {
    if (!this.#leads(group)) throw notLeader(null);
    this.#demands++;
    this.#dailyPass?.end();
    const run = () => this.#run(group, this.#newProgress(), null);
    return this.#passes.take(run).finally(() => this.#demands--);
  }

  /** `isEarly` begins a pass although the last one is recent. */
  async #daily(group: number, isEarly: boolean): Promise<void> {
    const { clock } = this.#node.environment;
    this.#dueIn(group, limits.comparisonDelayMs);
    const stored = await this.#node.store().get(progressKey(group));
    const last = JSON.parse(stored?.toString() ?? 'null') as PassProgress | null;
    const ageMs = clock.wallMs() - (last?.beganMs ?? Number.NEGATIVE_INFINITY);
    // A record from the future comes from a wrong clock, and must not postpone the pass.
    const isRecent = Math.abs(ageMs) < limits.comparisonIntervalMs;
    if (last?.agreedUpTo === null && isRecent && !isEarly) return;
    const progress = last !== null && last.agreedUpTo !== null ? last : this.#newProgress();
    this.#dailyPass = this.#beginDaily(group, progress);
    await this.#run(group, progress, this.#dailyPass);
  }

  /** The groups that a node leads are compared in turn, so each gets a part of the day's rest. */
  #beginDaily(group: number, { beganMs }: PassProgress): BackgroundPass {
    const { startedEngine: engine, environment } = this.#node;
    if (engine === null || !this.#leads(group)) throw notLeader(null);
    const leftMs = limits.comparisonIntervalMs - Math.abs(environment.clock.wallMs() - beganMs);
    const led = engine.node.hosts.filter((host) => this.#leads(host.group));
    const pass: BackgroundPass = engine.background.begin('comparison', {
      passMs: Math.max(leftMs, limits.comparisonRepeatMs) / led.length,
      rate: new RateLimit(() => (pass.isLate ? Infinity : limits.comparisonBytesPerSecond)),
    });
    return pass;
  }

  /** The thread that hashes is charged for a range (range-digests.ts); the leader only waits. */
  async #rest(daily: BackgroundPass): Promise<void> {
    if (this.#demands > 0) daily.end();
    await daily.rest(limits.comparisonStepBytes);
    if (daily.isEnded) throw new ThemisError('THEMIS_ABORTED', 'A demanded comparison goes first.');
  }

  /** The part of a group's bytes that lies before a key in hexadecimal. */
  async #partBefore(group: number, key: string | null): Promise<number> {
    const space = this.#node.startedEngine?.node.hosts[group]?.replica?.store.space;
    if (key === null || space === undefined) return 1;
    return space.partBefore(Buffer.from(key, 'hex'));
  }

  /** `daily` is null for a demanded pass. */
  async #run(
    group: number,
    { beganMs, agreedUpTo }: PassProgress,
    daily: BackgroundPass | null,
  ): Promise<ShardComparison> {
    const { clock } = this.#node.environment;
    const pass = new ComparisonPass(this.#compared(group, daily), agreedUpTo ?? '');
    let savedMs = clock.monotonicMs();
    while (await pass.step()) {
      // A wrong replica serves until the pass ends, so the rest of it does not pause.
      if (daily !== null && !pass.hasDifferences && !pass.isAtEnd) await this.#rest(daily);
      if (clock.monotonicMs() - savedMs < limits.comparisonSaveMs) continue;
      await this.#save(group, { beganMs, agreedUpTo: pass.agreedUpTo });
      if (daily !== null) daily.progress = await this.#partBefore(group, pass.agreedUpTo);
      savedMs = clock.monotonicMs();
    }
    await this.#save(group, { beganMs, agreedUpTo: pass.agreedUpTo });
    const result = await pass.finish();
    this.#report(result);
    const isStuck = result.result !== 'equal' && result.rebuilt.length === 0;
    this.#dueIn(group, isStuck ? limits.comparisonRepeatMs : limits.comparisonDelayMs);
    return result;
  }

  /** Throws THEMIS_NOT_LEADER. */
  #compared(group: number, daily: BackgroundPass | null): ComparedGroup {
    const { startedEngine: engine, environment } = this.#node;
    const { timers } = environment;
    const host = engine?.node.hosts[group];
    const replica = this.#leads(group) ? host?.driver.replica(group) : undefined;
    if (!host?.digests || replica === undefined) throw notLeader(null);
    const { digests } = host;
    const { membership } = replica;
    const late = (): never => {
      throw new ThemisError('THEMIS_UNAVAILABLE', 'It does not answer, or lags behind.');
    };
    return {
      group,
      timers,
      isUrgent: () => daily === null || daily.isLate,
      voters: votersOf(membership).map(({ node }) => node),
      ask: (node, request) => within(timers, limits.leaderWaitMs, this.#ask(node, request), late),
      nextId: () => (replica.nextIndex % (2 ** 32 - 1)) + 1,
      mark: async (id) => {
        for (
          let waitedMs = 0;
          waitedMs < limits.leaderWaitMs;
          waitedMs += limits.comparisonRetryMs
        ) {
          const isSame = this.#leads(group) && host.digests === digests;
          if (!isSame || replica.membership.epoch !== membership.epoch) break;
          const index = await digests.mark(id);
          if (index !== null) return index;
          await pause(timers, limits.comparisonRetryMs);
        }
        throw notLeader(null);
      },
    };
  }

  async #ask(node: number, request: ComparisonRequest): Promise<unknown> {
    if (this.#node.phase === 'stopped') throw new ThemisError('THEMIS_CLOSED', 'The node stops.');
    if (node === this.#node.record.membership.self.node) return this.answer(request);
    const peer = this.#peers.reporters().find(({ number }) => number === node);
    if (peer === undefined) throw new ThemisError('THEMIS_UNAVAILABLE', 'It has left the cluster.');
    return peer.comparisonRequest(request);
  }

  #report({ shard, result, differences, uncompared, rebuilt }: ShardComparison): void {
    const { engine, environment } = this.#node;
    const where = capitalized(groupName(shard));
    engine?.telemetry.metrics.comparisons[result].inc();
    for (const { node, why } of uncompared) {
      const message = `${where}: the replica on node ${node} was not compared. ${why}`;
      environment.events.record('warn', 'replica not compared', message, { shard, peer: node });
    }
    if (result === 'equal') this.#findings.delete(shard);
    if (result !== 'different') return;
    const ranges = differences.slice(0, limits.comparisonEventRangesMax).map(differenceText);
    const message = `${where}: replicas differ in ${plural(differences.length, 'range')}; ${ranges.join('; ')}.`;
    environment.events.record('error', 'replicas differ', message, { shard });
    const wrong = new Set(differences.flatMap(({ nodes }) => nodes));
    const left = [...wrong].filter((node) => !rebuilt.includes(node)).sort((a, b) => a - b);
    const advice = `themis shard compare ${shard} names the keys.`;
    if (left.length === 0) this.#findings.delete(shard);
    else
      this.#findings.set(
        shard,
        `${where}: reads may be wrong on ${named('node', left)}; ${advice}`,
      );
  }

  async #save(group: number, progress: PassProgress): Promise<void> {
    const record = Buffer.from(JSON.stringify(progress));
    const written = this.#node.store().put(progressKey(group), record);
    await written.catch(harmless('without the record, work is only repeated'));
  }

  #newProgress(): PassProgress {
    return { beganMs: this.#node.environment.clock.wallMs(), agreedUpTo: '' };
  }

  /** Not `isServing`, which is false whenever uncommitted entries fill the leader's memory. */
  #leads(group: number): boolean {
    const { startedEngine: engine, record } = this.#node;
    return engine !== null && engine.node.hosts[group]?.leader === record.membership.self.node;
  }

  #hasPeers(group: number): boolean {
    const replica = this.#node.startedEngine?.running?.replica(group);
    return replica !== undefined && votersOf(replica.membership).length > 1;
  }

  #dueIn(group: number, delayMs: number): void {
    this.#dueMs.set(group, this.#node.environment.clock.monotonicMs() + delayMs);
  }

  /** Another leader continues from the record. */
  #forget(group: number): void {
    this.#dueMs.delete(group);
    this.#findings.delete(group);
  }
}

/** Among the keys of probes, which no backup, watch or objective counts. */
function progressKey(group: number): Buffer {
  return Buffer.concat([probeKeysStart, Buffer.from(`comparison/${group}`)]);
}
