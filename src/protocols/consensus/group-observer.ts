/** Observes the steps of replicas, for metrics; changes nothing. */
import type { GroupEffect } from './group-effect.js';
import type { GroupEvent } from './group-event.js';
import type { GroupReplica } from './group-replica.js';

export interface GroupObserver {
  /** A replica was added to its node, before its first step. */
  added(group: number, replica: GroupReplica): void;
  removed(group: number): void;
  /** One step of a replica: its event and effects, valid during the call. */
  stepped(
    group: number,
    replica: GroupReplica,
    event: GroupEvent,
    effects: readonly GroupEffect[],
    nowMs: number,
  ): void;
}
