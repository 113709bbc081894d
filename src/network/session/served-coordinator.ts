/** Answers the calls to a node as the coordinator of commits and cuts. */

import type { Cut, NodeCoordinator, SnapshotPin } from '../../store/contract/index.js';
import type { Handlers, Resource } from '../frames/index.js';
import { handlersOf } from './calls/table.js';
import type { ServedCalls } from './served-calls.js';

export function coordinatorHandlers(
  coordinator: () => NodeCoordinator,
  calls: ServedCalls,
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
    cutPlaces: (number) => cutAt(number).use(async (cut) => cut.places()),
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
