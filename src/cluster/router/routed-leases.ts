/** Routes the requests for a lease to the arbiter at the leader of its shard. */

import {
  checkName,
  type LeaseAnswer,
  LeaseArbiter,
  type LeaseArbitration,
  type LeaseRequest,
  type LeaseStatus,
  recordKeyOf,
} from '../../protocols/leases/index.ts';
import { shownVersion } from '../../protocols/metadata/index.ts';
import type { TransactionShard, Transactions } from '../../protocols/transaction/index.ts';
import { must } from '../../runtime/base/index.ts';
import type { Timing } from '../../runtime/io/index.ts';
import { versionFloorKey } from '../../storage/state/index.ts';
import { notLeader, type ShardService } from '../../store/contract/index.ts';
import type { RouterForm } from './cuts/cut-taker.ts';
import type { RoutedShards } from './routes/shard-route.ts';
import type { FollowedSlots } from './slots/followed-slots.ts';

interface RoutedLeasesDeps extends RoutedShards, Timing {
  readonly form: RouterForm;
  readonly transactions: Transactions;
  readonly followed: FollowedSlots;
}

export class RoutedLeases implements LeaseArbitration {
  readonly #deps: RoutedLeasesDeps;
  /** Null in a client. */
  readonly #own: LeaseArbiter | null;

  constructor(deps: RoutedLeasesDeps) {
    const { form, followed, shardOf } = deps;
    this.#deps = deps;
    const termOf = (key: Uint8Array) =>
      followed.call(async () => {
        const shard = shardOf(key);
        const { version, sinceMs } = await this.#led(shard).term();
        return { version: shownVersion(shard, version), sinceMs };
      });
    const floorRecordOf = (key: Uint8Array) =>
      followed.call(() => deps.leaderOf(shardOf(key)).get(versionFloorKey));
    this.#own =
      form === 'client'
        ? null
        : new LeaseArbiter({ ...deps, floorRecordOf, termOf: form === 'embedded' ? null : termOf });
  }

  ask(request: LeaseRequest): Promise<LeaseAnswer> {
    return this.#atLeader(
      request.name,
      (arbiter) => arbiter.ask(request),
      request.kind === 'acquire',
    );
  }

  statusOf(name: string): Promise<LeaseStatus | null> {
    return this.#atLeader(name, (arbiter) => arbiter.statusOf(name));
  }

  /** Throws unless this node leads the shard, and the shard number is still current. */
  arbiterOf(shard: number): LeaseArbitration {
    const led = this.#led(shard);
    const own = must(this.#own, 'a node has an arbiter');
    return {
      statusOf: (name) => own.statusOf(name),
      ask: async (request) => {
        checkName(request.name);
        led.checkOwned?.([{ key: recordKeyOf(request.name) }]);
        return own.ask(request);
      },
    };
  }

  close(): void {
    this.#own?.close();
  }

  #atLeader<T>(
    name: string,
    work: (arbiter: LeaseArbitration) => Promise<T>,
    isPoll = false,
  ): Promise<T> {
    const { form, followed, shardOf, leaderOf } = this.#deps;
    if (form === 'embedded') return work(must(this.#own, 'it has all leaders'));
    return followed.call(() => {
      const shard = shardOf(recordKeyOf(name));
      const leader = leaderOf(shard);
      const ask = async ({ coordinator }: ShardService) =>
        work((coordinator ?? this).arbiterOf(shard));
      if (!isPoll) return leader.call(ask);
      return leader.callToEnd((service) => leader.polled(service, ask(service)));
    });
  }

  #led(shard: number): TransactionShard {
    const own = this.#deps.leaderOf(shard).services.find(({ isRemote }) => !isRemote);
    if (own === undefined) throw notLeader(null);
    return own.transactionShard();
  }
}
