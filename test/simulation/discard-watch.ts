/** Reports each entry that a replica removes from its log: none of them may be committed. */
import type { GroupObserver, GroupReplica } from '../../src/protocols/consensus/index.ts';

interface SeenLog {
  lastIndex: number;
  /** By index: chain values. Those before the log's first entry stay until something is removed. */
  readonly chains: Map<number, number>;
}

export class DiscardWatch implements GroupObserver {
  readonly #discarded: (group: number, index: number, chain: number) => void;
  readonly #logs = new Map<number, SeenLog>();

  constructor(discarded: (group: number, index: number, chain: number) => void) {
    this.#discarded = discarded;
  }

  added(group: number, replica: GroupReplica): void {
    this.#logs.set(group, { lastIndex: replica.firstIndex - 1, chains: new Map() });
    this.stepped(group, replica);
  }

  removed(group: number): void {
    this.#logs.delete(group);
  }

  stepped(group: number, replica: GroupReplica): void {
    const log = this.#logs.get(group);
    if (log === undefined) return;
    const { lastIndex, chains } = log;
    const last = chains.get(lastIndex);
    const isKept = last === undefined || replica.nameAt(lastIndex)?.chain === last;
    if (!isKept) this.#removeFrom(group, chains, replica);
    for (
      let index = isKept ? lastIndex + 1 : replica.firstIndex;
      index < replica.nextIndex;
      index++
    ) {
      const name = replica.nameAt(index);
      if (name !== null) chains.set(index, name.chain);
    }
    log.lastIndex = replica.nextIndex - 1;
  }

  #removeFrom(group: number, chains: Map<number, number>, replica: GroupReplica): void {
    for (const [index, chain] of chains) {
      const isOlder = index < replica.firstIndex;
      if (!isOlder && replica.nameAt(index)?.chain === chain) continue;
      chains.delete(index);
      if (!isOlder) this.#discarded(group, index, chain);
    }
  }
}
