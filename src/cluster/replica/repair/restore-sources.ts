/**
 * Chooses the source from which a replica restores its failed state: the first that has it.
 *
 *   1  a local snapshot and the log after it, or a whole log that is still in memory
 *   2  the sound blocks of the local files, and ranges from peers (range-repair.ts)
 *   3  the whole log on disk. It comes first without peers, and if they cannot give the ranges
 *   4  a whole copy from the leader, which the host requests
 *   5  none: if no voter has a state, an empty state has all keys in doubt. It applies the log, so
 *      the shard serves its newest writes and reports the loss, and the other shards are unaffected
 */
import { type PaxosGroup, votersOf } from '../../../protocols/consensus/index.ts';
import { generationOf, groupOf, type SlotMap } from '../../../protocols/metadata/index.ts';
import { isThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { territoryKey, versionFloorKey } from '../../../storage/state/index.ts';
import type { PreparedReplica } from '../apply/replica-state.ts';
import type { LaggingMembers } from '../driver/lagging-members.ts';
import type { NodeDriver } from '../driver/node-driver.ts';
import type { HostedDeps } from '../shard/open-replica.ts';
import { Territory } from '../shard/territory.ts';
import { earliestStart, lastOrphanedCommit } from './log-feed.ts';
import type { RangeExchange } from './range-exchange.ts';

export interface RestoreSourcesDeps
  extends Pick<HostedDeps, 'backend' | 'group' | 'setting' | 'slots'> {
  readonly driver: () => NodeDriver;
  readonly lagging: LaggingMembers;
  readonly exchange: RangeExchange;
  /** The applied index of the replica that was closed last. */
  readonly closedIndex: () => number;
  /** The version floor's record in the node's other shards; null if none of them can be read. */
  readonly floorRecord: () => Promise<Uint8Array | undefined | null>;
}

/** Opens or builds a state that the log after `logStart` continues. */
type PrepareFromIndex = (logStart: number) => Promise<PreparedReplica>;

export class RestoreSources {
  readonly #deps: RestoreSourcesDeps;
  /** The peers could not complete the last salvage. */
  #prefersLog = false;

  constructor(deps: RestoreSourcesDeps) {
    this.#deps = deps;
  }

  /** Throws THEMIS_SNAPSHOT_CORRUPT if the state needs a copy. */
  async restore(
    group: PaxosGroup,
    maySalvage: boolean,
    prepare: PrepareFromIndex,
  ): Promise<PreparedReplica> {
    const logStart = await this.#logStart(group);
    const isLogLong = logStart === 0 && group.firstIndex > 1;
    if (maySalvage && isLogLong && !this.#prefersLog && this.#otherVoters(group).length > 0) {
      // Every source but the whole log has the first entry.
      const cheaper = await prepare(1).catch(nullIfNoSource);
      if (cheaper !== null) return cheaper;
    }
    const prepared = await prepare(logStart).catch(async (error: unknown) => {
      nullIfNoSource(error);
      if (!maySalvage || !(await this.#startOver(group, logStart))) throw error;
      return prepare(logStart);
    });
    this.#prefersLog = false;
    return prepared;
  }

  /** Whether a snapshot can replace a state with doubts: a device's error may have passed. */
  async hasSoundSnapshot(group: PaxosGroup): Promise<boolean> {
    const { backend, setting } = this.#deps;
    const logStart = await this.#logStart(group);
    return backend.compute('has-sound-snapshot', { ...setting, logStart });
  }

  /** Makes the next restore replay the whole log. False if the log lacks its first entry. */
  async turnToLog(group: PaxosGroup): Promise<boolean> {
    this.#prefersLog = (await this.#logStart(group)) === 0;
    return this.#prefersLog;
  }

  /** The index from which the log continues the local sources of a state. */
  async #logStart(group: PaxosGroup): Promise<number> {
    const { backend, setting, lagging, closedIndex } = this.#deps;
    if (group.firstIndex === 1) return 0;
    const snapshots = await backend.compute('snapshot-indexes', setting);
    return earliestStart(lagging, group, [0, group.journalBase, closedIndex(), ...snapshots]);
  }

  #otherVoters({ membership }: PaxosGroup): number[] {
    const { self } = this.#deps.driver();
    return votersOf(membership).flatMap(({ node }) => (node === self.node ? [] : node));
  }

  /**
   * A leader needs the shard's slots and the floor of its versions, so the new state gets them from
   * the slot map and from another shard. The metadata shard has no such source.
   */
  async #startOver(paxos: PaxosGroup, logStart: number): Promise<boolean> {
    const { backend, group, setting, slots, exchange, lagging, floorRecord } = this.#deps;
    if (group === 0) return false;
    const asked = this.#otherVoters(paxos).map((node) => exchange.ask(node, { kind: 'doubts' }));
    if ((await Promise.all(asked)).some((answer) => answer?.kind !== 'stateless')) return false;
    const index = await lastOrphanedCommit(lagging, paxos, logStart);
    const [floor, base] = [await floorRecord(), await lagging.nameAt(index)];
    if (floor === null || base === null) return false;
    const territory = territoryIn(slots(), group);
    const records = [
      ...(territory === null ? [] : [{ key: territoryKey, value: territory.encode() }]),
      ...(floor === undefined ? [] : [{ key: versionFloorKey, value: floor }]),
    ];
    const start = { ...setting, logStart: index, ballot: base.ballot, records };
    await backend.compute('start-replica-over', start);
    return true;
  }
}

/** Null for a shard that has no record of its slots, because no split has changed them. */
function territoryIn(slots: SlotMap | null, group: number): Territory | null {
  const shard = slots?.shards.find((one) => groupOf(one) === group);
  if (slots === null || shard === undefined || generationOf(shard) === 0) return null;
  const all = Array.from({ length: limits.slots }, (_, slot) => slot);
  const foreign = all.filter((slot) => slots.ownerOf(slot) !== shard);
  return Territory.whole.without(foreign, generationOf(shard), 1);
}

function nullIfNoSource(error: unknown): null {
  if (isThemisError(error, 'THEMIS_SNAPSHOT_CORRUPT')) return null;
  throw error;
}
