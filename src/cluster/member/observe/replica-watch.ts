/** Samples the conditions of a node's replicas that no callback reports. */
import type { NodeReport } from '../../../store/contract/index.ts';
import { WriteStall } from '../../../store/health/index.ts';
import type { NodeEngine } from '../../replica/index.ts';

type WriteSigns = Pick<
  NodeReport['groups'][number],
  'isStalled' | 'dropsEntries' | 'isRestoring' | 'hasLostKeys' | 'restore'
>;

export class ReplicaWatch {
  readonly #stalls = new Map<number, WriteStall>();
  readonly #signs = new Map<number, WriteSigns>();

  /** As of the last sample. Empty for a whole replica that takes writes, to keep reports short. */
  signsOf(group: number): WriteSigns {
    return this.#signs.get(group) ?? {};
  }

  sample(engine: NodeEngine | null, nowMs: number): void {
    this.#signs.clear();
    for (const host of engine?.node.hosts ?? []) {
      const { group, replica } = host;
      const paxos = engine?.running?.replica(group);
      if (host.isDormant || paxos === undefined) continue;
      replica?.audit.recordReadRepairs();
      const isServed = paxos.role.kind === 'leader' ? host.isServing : paxos.leader !== null;
      const hasUncommitted = paxos.nextIndex - 1 > paxos.commitIndex;
      const isWaiting =
        !isServed || hasUncommitted || replica?.store.committer.awaitsCommit === true;
      const stall = this.#stalls.getOrInsertComputed(group, () => new WriteStall());
      const isStalled = stall.sample(paxos.commitIndex, isWaiting, nowMs);
      // Under load a sound replica is busy for milliseconds at a time.
      const dropsEntries = host.isRestoring && host.isBusy;
      const isRestoring = host.isRestoring && !host.isServing;
      const signs = { isStalled, dropsEntries, isRestoring, hasLostKeys: host.hasLostKeys };
      const { restore } = host;
      if (restore !== undefined) this.#signs.set(group, { ...signs, restore });
      else if (Object.values(signs).includes(true)) this.#signs.set(group, signs);
    }
  }
}
