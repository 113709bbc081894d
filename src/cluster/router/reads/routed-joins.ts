/**
 * A client's query with a join, in one round trip (leader-round.ts).
 *
 * An entry and its record mostly lie in different shards. But a record with the entry's stamp is
 * the right one wherever it was read, so each node adds records from its own replicas, whether or
 * not they lead. Only records that no node has sent take a second round, at their leaders.
 *
 * The leader of the condition's key checks it in the same round, so no earlier than the point in
 * time of the entries.
 */

import { likelyShare } from '../../../protocols/transaction/index.ts';
import { compareKeys, isLeaderLost, isThemisError, must } from '../../../runtime/base/index.ts';
import {
  type EntryVisitor,
  type JoinedEntry,
  type JoinQuery,
  recordKeyOf,
  stampedRecord,
} from '../../../storage/state/index.ts';
import type { JoinedRanges } from '../../../store/contract/index.ts';
import { JoinTries } from '../../../store/scans/index.ts';
import type { RoutedShards } from '../routes/shard-route.ts';
import { askLeaders, type ScanPoints } from './leader-round.ts';

export interface RoutedJoinsDeps extends RoutedShards {
  readonly scans: ScanPoints;
  readonly getEach: (keys: readonly Uint8Array[]) => Promise<(Buffer | undefined)[]>;
}

/** Two, because the first attempt may have outdated versions of the shards, or none. */
const attempts = 2;
/** Each node sends `limit` entries. Beyond so many in all, the pages of a scan cost less. */
const sentEntriesMax = 1_024;

export class RoutedJoins {
  readonly #deps: RoutedJoinsDeps;
  readonly #tries = new JoinTries();

  constructor(deps: RoutedJoinsDeps) {
    this.#deps = deps;
  }

  /** See PublicStore. */
  query(query: JoinQuery, visitor: EntryVisitor): false | Promise<boolean> {
    if (query.limit * this.#shardsOf(query).length > sentEntriesMax) return false;
    return this.#tries.run(query.join, visitor, () => this.#joined(query));
  }

  async #joined(query: JoinQuery): Promise<JoinedEntry[] | null> {
    const entries = await this.#entries(query);
    const lacking = entries?.filter(({ record }) => record === null) ?? [];
    if (lacking.length === 0) return entries;
    const { join } = query;
    const records = await this.#deps.getEach(lacking.map((one) => recordKeyOf(join, one.pointer)));
    for (const [at, entry] of lacking.entries()) {
      entry.record = stampedRecord(join, entry.pointer, records[at]);
    }
    return entries;
  }

  /** Null if a scan must take over, which also waits for leaders and follows a split. */
  async #entries(query: JoinQuery): Promise<JoinedEntry[] | null> {
    for (let attempt = 0; attempt < attempts; attempt++) {
      try {
        const all: JoinedEntry[] = [];
        for (const { answer } of await this.#ask(query)) all.push(...(answer.entries ?? []));
        const direction = query.reverse ? -1 : 1;
        return all.sort((a, b) => direction * compareKeys(a.key, b.key)).slice(0, query.limit);
      } catch (error) {
        if (isLeaderLost(error)) return null;
        if (isThemisError(error, 'THEMIS_SLOT_MOVED')) return null;
        if (!isThemisError(error, 'THEMIS_TRANSACTION_CONFLICT')) throw error;
      }
    }
    return null;
  }

  #ask(query: JoinQuery) {
    const { gte, lt, reverse, limit, join } = query;
    const { leaderOf, shardOf, keyShards, scans } = this.#deps;
    const leaders = this.#shardsOf(query).map(leaderOf);
    const share = keyShards().shardOfRange(query) === null ? 1 / leaders.length : 1;
    const condition = query.condition && {
      shard: shardOf(query.condition.key),
      key: query.condition.key,
      value: query.condition.value,
    };
    return askLeaders<JoinedRanges>({
      leaders,
      services: leaders.map((leader) => leader.callNow((service) => service)),
      scans,
      ask: ([first], { leadsAll, shards, promisesOf }) => {
        const answer = first?.joinRanges?.({
          ranges: { range: { gte, lt, reverse }, count: limit, leadsAll, shards, promisesOf },
          join,
          recordsMax: Math.min(limit, likelyShare(limit, 1 / (share * shards.length))),
          condition: shards.some(({ shard }) => shard === condition?.shard)
            ? (condition ?? null)
            : null,
        });
        return must(answer, 'a client has only remote nodes');
      },
      isRefusal: ({ entries }) => entries === null,
    });
  }

  /** The shards of the range and of the condition. */
  #shardsOf(query: JoinQuery): readonly number[] {
    const keyShards = this.#deps.keyShards();
    const only = keyShards.shardOfRange(query);
    if (only === null) return keyShards.slots.shards;
    const other = query.condition === undefined ? only : keyShards.shardOf(query.condition.key);
    return other === only ? [only] : [only, other];
  }
}
