/**
 * Commits at a node of feature level 0. It tracks no reads and gives no turns: the caller reads
 * values with their versions, and the node validates those versions.
 */
import type { ShardCommits } from '../../../protocols/transaction/index.js';
import { ThemisError } from '../../../runtime/base/index.js';
import { orIfUnknown } from '../../../store/contract/index.js';
import { type AtShard, proxyOf } from '../calls/binding.js';

/** Uses the earlier form of a call wherever it suffices, and where the node lacks the newer one. */
export function remoteCommits(at: AtShard): ShardCommits {
  const current = proxyOf('commits', at);
  const earlier = proxyOf('earlierCommits', at);
  return {
    ...current,
    track: (request) => {
      return orIfUnknown(current.track(request), async () => {
        const values = await current.read(request.keys);
        return { point: null, since: 0, wallMs: 0, lapsedMs: 0, values };
      });
    },
    takeTurn: (keys) => orIfUnknown(current.takeTurn(keys), async () => null),
    checkReads: (reads) => {
      if (reads.tracked === null) return earlier.checkReads(reads);
      return orIfUnknown(current.checkReads(reads), otherLeader);
    },
    prepare: (name, part) => {
      if (part.reads.tracked !== null || part.ticket !== null) {
        return orIfUnknown(current.prepare(name, part), otherLeader);
      }
      if (part.reads.expiresMs === undefined) return earlier.prepare(name, part);
      return orIfUnknown(current.prepare(name, part), () => earlier.prepare(name, part));
    },
    // A leader before 0.2.0 holds up no expiry, so the time must not be over yet.
    outlast: (held) => {
      const timed = { keys: [], ranges: [], tracked: null, expiresMs: held.expiresMs };
      const checkTime = () => orIfUnknown(current.checkReads(timed), otherLeader);
      return orIfUnknown(current.outlast(held), checkTime);
    },
    areCommitted: async (names) => {
      return (await inOneCall(names, current.areCommitted, earlier.areCommitted)).flat();
    },
    areStaged: async (names) => {
      return (await inOneCall(names, current.areStaged, earlier.areStaged)).flat();
    },
    finishAll: async (ends) => {
      await inOneCall(ends, current.finishAll, earlier.finishAll);
    },
  };
}

/** A node that tracks no reads cannot be the leader that tracked the reads of this transaction. */
function otherLeader(): never {
  const message =
    'The shard has another leader than at the reads; the transaction has to run again.';
  throw new ThemisError('THEMIS_TRANSACTION_CONFLICT', message);
}

/** One call for all transactions, or else one call for each. */
function inOneCall<One, T>(
  all: readonly One[],
  together: (all: readonly One[]) => Promise<T>,
  alone: (one: [One]) => Promise<T>,
): Promise<T[]> {
  const oneByOne = () => Promise.all(all.map((one) => alone([one])));
  if (all.length <= 1) return oneByOne();
  const inOne = together(all).then((answer) => [answer]);
  return orIfUnknown<T[]>(inOne, oneByOne);
}
