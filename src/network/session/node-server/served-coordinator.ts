/** Answers the calls to a node as the coordinator of commits and cuts. */

import { limits } from '../../../runtime/config/index.ts';
import {
  type Cut,
  type NodeCoordinator,
  notLeader,
  type TransactionCommit,
} from '../../../store/contract/index.ts';
import type { PinHolder, SnapshotPin, SnapshotPins } from '../../../store/scans/index.ts';
import type { Handler, Handlers, Resource } from '../../frames/index.ts';
import { handlersOf } from '../calls/binding.ts';
import * as codecs from '../calls/codecs.ts';
import { methods } from '../calls/table.ts';
import type { ServedCalls } from '../server/served-calls.ts';
import { ServedCursor } from '../server/served-cursor.ts';
import { answerInSlices, hasManyKeys } from '../server/sliced-reads.ts';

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
  check: (commit: TransactionCommit) => void,
): Handlers {
  const cutAt = (number: number) => calls.resources.get(number, ServedCut);
  const commit = (transaction: TransactionCommit) => {
    check(transaction);
    const count = transaction.parts.reduce((sum, { operations }) => sum + operations.length, 0);
    const isContended = count > limits.sliceCopiedKeys && calls.share.pace() !== undefined;
    return coordinator().commit(isContended ? { ...transaction, isContended } : transaction);
  };
  const readCut: Handler = (body) => {
    const served = cutAt(body.varint());
    const pace = hasManyKeys(body) ? calls.share.pace() : undefined;
    if (pace !== undefined) {
      return served.use((cut) =>
        answerInSlices(body, pace, (keys, only) => cut.getMany(keys, only, pace)),
      );
    }
    const [keys, only] = [codecs.keys.read(body), codecs.keysOnly.read(body)];
    return served
      .use((cut) => cut.getMany(keys, only))
      .then<Uint8Array | undefined, never>(codecs.values.encode);
  };
  const handlers = handlersOf({
    commit,
    commitUnderBallot: commit,
    commitForVersion: async (transaction) => {
      let version = 0;
      const onVersion = (proposed: number): void => {
        version = proposed;
      };
      return (await commit({ ...transaction, onVersion })) ?? version;
    },
    commitOutcome: (name) => coordinator().outcomeOf(name),
    recordClear: (marks, range) => coordinator().recordClear(marks, range),
    openCut: (number, range) => {
      // The drain would not wait for this cut. The client takes this node for a leader.
      if (drains?.hasHandedOver() === true) throw notLeader(null);
      const holder = calls.counted(calls.holder(range ? 'iterator' : 'snapshot'), 'snapshots');
      let cut: Cut;
      try {
        cut = coordinator().cut(range);
      } catch (error) {
        holder.holding?.release();
        throw error;
      }
      calls.resources.add(number, new ServedCut(cut, calls.pins, holder));
      return cut.taken;
    },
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
      if (drains === undefined) return false;
      return drains.isDraining() || shardCuts.some(({ node }) => drains.isDraining(node));
    },
  });
  return { ...handlers, [methods.readCut.number]: readCut };
}

/** Invariant: the cut is released once, after `close` or the pin's expiry and the reads in flight. */
class ServedCut implements Resource {
  readonly #cut: Cut;
  readonly pin: SnapshotPin;

  constructor(cut: Cut, pins: SnapshotPins, holder: PinHolder) {
    this.#cut = cut;
    this.pin = pins.grant(holder, async () => cut.release());
  }

  /** Throws THEMIS_SNAPSHOT_EXPIRED. */
  use<T>(read: (cut: Cut) => Promise<T>): Promise<T> {
    this.pin.check();
    return this.pin.use(() => read(this.#cut));
  }

  close(): void {
    this.pin.closeAfterReads();
  }
}
