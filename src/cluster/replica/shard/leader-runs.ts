/**
 * Begins a run in a shard of nodes, unless the new leader can prove that it is no copy
 * (docs/internals/RUNS.md). Each leader that serves logs its ballot. A replica that has met that
 * leader, or an earlier one, has seen the log continue.
 *
 *   key    `leaderKey`
 *   value  the ballot, in decimal digits
 */
import type { Ballot } from '../../../protocols/consensus/index.ts';
import { harmless } from '../../../runtime/base/index.ts';
import type { Runtime } from '../../../runtime/io/index.ts';
import {
  leaderKey,
  Runs,
  runsKey,
  unlessDamaged,
  versionFloorKey,
} from '../../../storage/state/index.ts';
import type { Store } from '../../../store/core/index.ts';

export interface LeaderRunsDeps extends Pick<Runtime, 'clock' | 'random'> {
  /**
   * False if the cluster had no feature level at this node's start. Its keys may then be older than
   * all runs, and must keep their versions; or it is embedded, and its open raises the versions.
   */
  readonly mayRaiseVersions: boolean;
}

/** Lives as long as the node's process hosts the shard. */
export class LeaderRuns {
  readonly #deps: LeaderRunsDeps;
  #firstBallot = Number.POSITIVE_INFINITY;

  constructor(deps: LeaderRunsDeps) {
    this.#deps = deps;
  }

  /** Called with the ballot of each running leader, including this replica's own. */
  metLeader(ballot: Ballot): void {
    this.#firstBallot = Math.min(this.#firstBallot, ballot);
  }

  /**
   * The record that a new leader must log before it serves; null if the newest run continues.
   * `isNew`: the replica's state was empty when it opened.
   */
  async nextRecord(store: Store, isNew: boolean): Promise<Uint8Array | null> {
    const { clock, random, mayRaiseVersions } = this.#deps;
    const [leader, record, floor] = await Promise.all(
      [leaderKey, runsKey, versionFloorKey].map((key) => unlessDamaged(store.getRecord(key))),
    );
    if (record && Number(leader) >= this.#firstBallot) return null;
    const isFirst = isNew && record === undefined;
    const wallMs = mayRaiseVersions && !isFirst ? clock.wallMs() : null;
    // The run includes the entry of the election, where a copy may have a write.
    const start = record ? store.committedIndex : 0;
    const runs = new Runs(record ?? undefined, floor ?? undefined);
    return runs.withRun(start, random.stream('run'), wallMs).record;
  }

  /** Logs the leader's ballot, and its record. Never rejects. */
  async begin(store: Store, ballot: Ballot, record: Uint8Array | null): Promise<void> {
    const operations = [
      { type: 'put', key: leaderKey, value: Buffer.from(`${ballot}`) } as const,
      ...(record === null ? [] : [{ type: 'put', key: runsKey, value: record } as const]),
    ];
    const write = async () => store.committer.write(operations);
    await write().catch(harmless('a leader must serve on a full disk; the next one retries'));
  }
}
