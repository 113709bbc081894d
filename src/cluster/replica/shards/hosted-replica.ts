/** A replica in the node's driver: delivers its effects to its listener and to waiting callers. */

import type {
  NodeGroupEffect,
  PaxosGroup,
  RecoveredGroup,
} from '../../../protocols/consensus/index.js';
import { assert } from '../../../runtime/base/index.js';
import type { GroupListener } from './group-listener.js';
import type { Requests } from './replica-requests.js';

/** The driver performs the others itself. */
type DeliveredEffect = Exclude<
  NodeGroupEffect,
  { type: 'append' | 'truncateJournal' | 'diverged' }
>;

export class HostedReplica {
  readonly group: number;
  readonly replica: PaxosGroup;
  readonly listener: GroupListener;
  readonly requests: Requests;
  /** The newest journal record at the time when the replica was hosted. */
  readonly firstSequence: number;
  /** Records appended to its journal since then. */
  appends = 0;
  /** The last committed entry that the listener has received. */
  #deliveredIndex: number;

  constructor(
    parts: Pick<HostedReplica, 'group' | 'replica' | 'listener' | 'requests'>,
    started: RecoveredGroup,
  ) {
    this.group = parts.group;
    this.replica = parts.replica;
    this.listener = parts.listener;
    this.requests = parts.requests;
    this.firstSequence = started.sequence;
    this.#deliveredIndex = started.baseIndex;
  }

  /** A snapshot has replaced the entries up to `index`. */
  skipTo(index: number): void {
    this.#deliveredIndex = Math.max(this.#deliveredIndex, index);
  }

  deliver(effect: DeliveredEffect): void {
    const { listener, requests } = this;
    switch (effect.type) {
      case 'commit':
        this.#committed(effect.index);
        break;
      case 'role':
        if (effect.role.kind !== 'leader') requests.leadershipLost();
        listener.role(effect.role);
        break;
      case 'proposalsLost':
        listener.proposalsLost(effect.fromIndex);
        break;
      case 'readReady':
        requests.readReady(effect.id, effect.index);
        break;
      case 'readFailed':
        requests.readFailed(effect.id, this.replica.leader);
        break;
      case 'membership':
        if (effect.committed) requests.changed();
        listener.membership(effect.membership, effect.committed);
        break;
      case 'membershipRefused':
        requests.changeRefused(effect.why);
        break;
      case 'transferEnded':
        requests.transferEnded(effect.done);
        break;
      case 'sendSnapshot':
        listener.sendSnapshot(effect.to);
        break;
      case 'snapshotPart':
        listener.snapshotPart(effect.from, effect.message);
        break;
      case 'snapshotProgress':
        listener.snapshotProgress(effect.from, effect.message);
        break;
      case 'stateDiverged':
        listener.stateDiverged(effect.index);
        break;
    }
  }

  #committed(index: number): void {
    const first = this.#deliveredIndex + 1;
    if (index < first) return;
    const blocks = this.replica.blocksBetween(first, index);
    const isWhole = blocks[0]?.firstIndex === first && blocks.at(-1)?.lastIndex === index;
    assert(isWhole, 'committed entries are kept until they are delivered');
    this.#deliveredIndex = index;
    this.listener.committed(blocks, index);
  }
}
