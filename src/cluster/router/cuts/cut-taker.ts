/**
 * The attempts at one cut. Leaders in this process are held within one tick. A node pauses them,
 * and a client asks a node to do that. A client's scan first tries without a pause.
 */

import type { KeyShards } from '../../../protocols/metadata/index.ts';
import { isLeaderLost, isThemisError, type KeyRange, must } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { Clock } from '../../../runtime/io/index.ts';
import type { Cut, ShardService } from '../../../store/contract/index.ts';
import type { ScanMemory } from '../../../store/scans/index.ts';
import { cutUnavailable } from '../reads/cut-errors.ts';
import type { ShardLeader } from '../routes/shard-leader.ts';
import type { RoutedShards } from '../routes/shard-route.ts';
import { type HeldShard, HeldVersion } from './held-shard.ts';
import { type HeldShards, pauseShards } from './paused-shards.ts';
import { ShardsCut } from './shards-cut.ts';
import { UnchangedRange, type UnchangedRangeDeps } from './unchanged-range.ts';

/** Where a router runs: in one process with all nodes, inside one node, or in a client. */
export type RouterForm = 'embedded' | 'node' | 'client';

export interface CutTakerDeps extends RoutedShards {
  readonly form: RouterForm;
  readonly clock: Clock;
  readonly memory: ScanMemory;
  /** How long the attempts may take, in milliseconds. */
  readonly leaderWaitMs: number;
  /** Resolves when there is a later slot map than this one. */
  readonly moved: (keyShards: KeyShards) => Promise<void>;
  /** Picks a client's coordinator among the leaders, so that clients use different ones. */
  readonly pick: number;
}

/** Pause between two attempts after the first one, in milliseconds. */
const pauseMs = 20;
/** Two, because the first attempt may have outdated versions of the shards, or none. */
const unpausedAttempts = 2;

/** Given for a cut that a single cursor reads. */
export type ScanOfCut = Pick<UnchangedRangeDeps, 'scans' | 'wanted'>;

/** Invariant: the attempts only fall back, from no pause to a pause and from one shard to all. */
export class CutTaker {
  readonly #deps: CutTakerDeps;
  readonly #range: KeyRange | null;
  readonly #startMs: number;
  #keyShards: KeyShards;
  /** The leaders that the newest attempt needs. */
  #leaders: readonly ShardLeader[] = [];
  /** The range lies in one shard, but a transaction over several shards is committing in it. */
  #needsAll = false;
  #limitMs: number = limits.shardPauseMs;
  #attempts = 0;
  #attemptMs = 0;
  /** Null once the attempts pause the shards. */
  #scan: ScanOfCut | null;
  #conflicts = 0;

  constructor(deps: CutTakerDeps, range: KeyRange | null, scan: ScanOfCut | null) {
    this.#scan = scan;
    this.#deps = deps;
    this.#range = range;
    this.#keyShards = deps.keyShards();
    this.#startMs = deps.clock.monotonicMs();
  }

  /** Throws what `taken` would reject with. */
  take(): Cut {
    const { keyShards, leaderOf, pick, clock } = this.#deps;
    const range = this.#range;
    this.#attempts++;
    this.#attemptMs = clock.monotonicMs();
    this.#keyShards = keyShards();
    const only = range === null || this.#needsAll ? null : this.#keyShards.shardOfRange(range);
    const shards = only === null ? this.#keyShards.slots.shards : [only];
    if (this.#scan !== null && range !== null) {
      this.#leaders = shards.map(leaderOf);
      return new UnchangedRange({ ...this.#scan, range, leaders: this.#leaders });
    }
    if (this.#deps.form === 'client') {
      // Another leader at each attempt: any node can coordinate.
      const leader = leaderOf(shards[(pick + this.#attempts) % shards.length] as number);
      this.#leaders = [leader];
      return leader.callNow((service) => {
        const cut = must(service.coordinator, 'a client has only remote nodes').cut(range);
        const taken = leader.unlessDeposed(service, must(cut.taken, 'a remote cut takes time'));
        taken.catch((error) => leader.isLost(service, error));
        return { ...cut, taken };
      });
    }
    this.#leaders = shards.map(leaderOf);
    const services = this.#leaders.map((leader) => leader.callNow((service) => service));
    const pause = (service: ShardService) =>
      service.pause(this.#limitMs, only === null ? undefined : (range ?? undefined));
    const held =
      this.#deps.form === 'embedded'
        ? holdShards(services, range !== null, this.#attempts > 1 ? this.#attemptMs : undefined)
        : this.#unlessDeposed(services, pauseShards(services, pause, only !== null, clock));
    return new ShardsCut(held, this.#keyShards, this.#deps.memory);
  }

  /** Resolves when another attempt may succeed. Throws or rejects to end the attempts. */
  recover(error: unknown): Promise<void> {
    if (isThemisError(error, 'THEMIS_SLOT_MOVED')) return this.#deps.moved(this.#keyShards);
    if (this.#scan !== null && !isLeaderLost(error)) return this.#recoverScan(this.#scan, error);
    if (isThemisError(error, 'THEMIS_TRANSACTION_CONFLICT')) this.#needsAll = true;
    else if (isLeaderLost(error)) return this.#awaitLeaders(error);
    else throw error;
    return Promise.resolve();
  }

  /** An attempt does not wait for a silent leader once another node leads. */
  #unlessDeposed(services: readonly ShardService[], held: HeldShards): HeldShards {
    const paused = must(held.taken, 'a pause takes time');
    const answers = this.#leaders.map((leader, at) =>
      leader.unlessDeposed(must(services[at], 'a leader has its service'), paused),
    );
    return { ...held, taken: Promise.race(answers) };
  }

  async #recoverScan({ scans }: ScanOfCut, error: unknown): Promise<void> {
    if (!isThemisError(error, 'THEMIS_TRANSACTION_CONFLICT')) throw error;
    // Only attempts that lost a leader wait before the next one.
    this.#attempts--;
    if (++this.#conflicts < unpausedAttempts) return;
    scans.failed();
    this.#scan = null;
  }

  async #awaitLeaders(error: unknown): Promise<void> {
    const nowMs = this.#deps.clock.monotonicMs();
    if (nowMs - this.#startMs > this.#deps.leaderWaitMs && this.#attempts > 1)
      throw cutUnavailable(error);
    // The round trip between the nodes may be longer than the last pause.
    const tookMs = Math.ceil(nowMs - this.#attemptMs);
    this.#limitMs = Math.min(limits.shardPauseMs + tookMs, limits.shardPauseMsMax);
    if (this.#attempts > 1) await this.#leaders[0]?.pause(pauseMs);
    // Only a leader answers, so all leaders are known afterwards.
    await Promise.all(this.#leaders.map((leader) => leader.whenFound()));
  }
}

/**
 * Holds the versions of all shards within one tick. For a scan, the leaders also confirm their
 * leadership.
 */
function holdShards(
  services: readonly ShardService[],
  isScan: boolean,
  heldMs: number | undefined,
): HeldShards {
  const shards: HeldShard[] = [];
  try {
    for (const service of services) shards.push(new HeldVersion(service, service.hold()));
  } catch (error) {
    for (const shard of shards) shard.release();
    throw error;
  }
  const awaited: unknown[] = shards.flatMap(({ held }) => (typeof held === 'number' ? [] : [held]));
  if (isScan) for (const service of services) awaited.push(service.getMany([], { kind: 'newest' }));
  return {
    shards,
    heldMs: () => heldMs,
    taken: awaited.length === 0 ? null : Promise.all(awaited).then(() => undefined),
  };
}
