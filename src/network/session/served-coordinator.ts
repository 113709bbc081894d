/** Answers the calls to a node as the coordinator of commits and cuts. */

import { type Cut, type NodeCoordinator, notLeader } from '../../store/contract/index.js';
import type { SnapshotPin } from '../../store/scans/index.js';
import type { Handlers, Resource } from '../frames/index.js';
import { handlersOf } from './calls/binding.js';
import type { ServedCalls } from './served-calls.js';
import { ServedCursor } from './served-cursor.js';

/** The nodes that are about to stop, as this node knows them. */
export interface Drains {
  /** Default: this node. */
  isDraining(node?: number): boolean;
  /** This node is draining, and has handed over all its shards. */
  hasHandedOver(): boolean;
}

export function coordinatorHandlers(
  coordinator: () => NodeCoordinator,
  calls: ServedCalls,
  drains: Drains | undefined,
): Handlers {
  const cutAt = (number: number) => calls.resources.get(number, ServedCut);
  return handlersOf({
    commit: (transaction) => coordinator().commit(transaction),
    commitUnderBallot: (transaction) => coordinator().commit(transaction),
    commitForVersion: async (transaction) => {
      let version = 0;
      const onVersion = (proposed: number): void => {
        version = proposed;
      };
      return (await coordinator().commit({ ...transaction, onVersion })) ?? version;
    },
    commitOutcome: (name) => coordinator().outcomeOf(name),
    openCut: (number, range) => {
      // The drain would not wait for this cut. The client takes this node for a leader.
      if (drains?.hasHandedOver() === true) throw notLeader(null);
      const cut = coordinator().cut(range);
      const kind = range === null ? 'snapshot' : 'iterator';
      calls.resources.add(number, new ServedCut(cut, calls, kind));
      return cut.taken;
    },
    readCut: (number, keys, keysOnly) => cutAt(number).use((cut) => cut.getMany(keys, keysOnly)),
    cursorInCut: (number, cursor, range) => {
      const served = cutAt(number);
      return served.use(async (cut) => {
        calls.addCursor(cursor, cut.iterate(range), range, calls.holder('iterator', served.pin));
      });
    },
    cutPlaces: (number) => cutAt(number).use(async (cut) => cut.shardCuts()),
    mustMove: async (number) => {
      const cursor = calls.resources.find(number, ServedCursor);
      await cursor?.check();
      const shardCuts =
        cursor === undefined ? await cutAt(number).use(async (cut) => cut.shardCuts()) : [];
      return (
        drains?.isDraining() === true || shardCuts.some(({ node }) => drains?.isDraining(node))
      );
    },
  });
}

/** Invariant: the cut is released once, by `close` or when its pin expires. */
class ServedCut implements Resource {
  readonly #cut: Cut;
  readonly pin: SnapshotPin;

  constructor(cut: Cut, calls: ServedCalls, kind: 'snapshot' | 'iterator') {
    this.#cut = cut;
    this.pin = calls.pins.grant(calls.holder(kind), async () => cut.release());
  }

  /** Throws THEMIS_SNAPSHOT_EXPIRED. */
  use<T>(read: (cut: Cut) => Promise<T>): Promise<T> {
    this.pin.check();
    return this.pin.use(() => read(this.#cut));
  }

  close(): void {
    if (this.pin.close()) this.#cut.release();
  }
}
