/** Builds the committer of one log together with its expiry sweeper. */

import { nameOf } from '../../../protocols/transaction/index.ts';
import { KiB, ThemisError } from '../../../runtime/base/index.ts';
import {
  type Expiry,
  earliestExpiries,
  lapsedHeader,
  newestHaveExpiries,
} from '../../../storage/state/index.ts';
import type { StateClient } from '../apply/state-client.ts';
import type { Backend, OpenState } from '../backend/backend.ts';
import { Committer, type CommitterOptions } from './committer.ts';
import { ExpirySweeper } from './expiry-sweeper.ts';

export interface ExpiringCommitterDeps
  extends Omit<CommitterOptions, 'expiring' | 'holdsExpiring' | 'timers' | 'isStalled'> {
  readonly backend: Pick<
    Backend,
    'expiryClock' | 'callTiming' | 'timers' | 'kernel' | 'events' | 'background'
  >;
  readonly state: Pick<OpenState, 'store'> & {
    readonly client: Pick<StateClient, 'whenApplied' | 'isStalled'>;
  };
  /** False for a key that a split has copied, while another shard owns it. Default: true. */
  readonly owns?: (key: Uint8Array) => boolean;
}

/** Bytes of keys in one round of the sweeper, if the log takes commands of four times that size. */
const roundBytesMax = 128 * KiB;

export function createExpiringCommitter(deps: ExpiringCommitterDeps) {
  const { backend, state } = deps;
  const committer = new Committer({
    ...deps,
    timers: backend.timers,
    isStalled: () => state.client.isStalled,
    expiring: (expiresMs) => expiries.schedule(expiresMs),
    holdsExpiring: () => expiries.holdsWriters,
  });
  const writer = new ExpiryWriter(deps, committer);
  const expiries: ExpirySweeper = new ExpirySweeper({
    clock: backend.expiryClock,
    timers: (backend.callTiming ?? backend).timers,
    background: backend.background,
    isOnCallerTime: backend.callTiming !== undefined,
    roundBytesMax: Math.min(roundBytesMax, deps.commandBytesMax / 4),
    whenApplied: () => writer.whenApplied(),
    earliest: (count, after) => earliestExpiries(state.store, count, after),
    expire: async (due) => {
      if (!(await writer.expire(due))) expiries.schedule(0);
    },
    released: () => committer.roomFreed(),
    failed: (error) => backend.events.workFailed('The deletion of expired values', error),
  });
  return { committer, expiries };
}

/** Writes the commands of the sweeper, one at a time. */
class ExpiryWriter {
  readonly #deps: ExpiringCommitterDeps;
  readonly #committer: Committer;
  /** Under this ballot, the pending index has every write that the state lacks. */
  #indexedBallot: number | null = null;

  constructor(deps: ExpiringCommitterDeps, committer: Committer) {
    this.#deps = deps;
    this.#committer = committer;
  }

  /** Resolves when everything proposed so far is applied. */
  async whenApplied(): Promise<void> {
    const { log, state } = this.#deps;
    const { ballot } = log;
    await this.#committer.whenCommitted(log.proposedIndex);
    await state.client.whenApplied(log.committedIndex);
    this.#indexedBallot = ballot;
  }

  /**
   * Writes one command that removes the due entries from the expiry list. Entries whose value is
   * still current come first, and delete it (see `lapsedHeader`). Returns false if some entries
   * remain for a later round, because their keys were written meanwhile or belong to another shard.
   */
  async expire(due: readonly Expiry[]): Promise<boolean> {
    const { backend, state, log, owns = () => true } = this.#deps;
    const { recentWrites, pending } = this.#committer;
    const { ballot } = log;
    if (this.#indexedBallot !== ballot) await this.whenApplied();
    const reader = this.#committer.beginTransaction();
    const isSettled = ({ key }: Expiry): boolean => {
      return owns(key) && recentWrites.isKeyUnwritten(reader.version, nameOf(key));
    };
    const overtaken = new ThemisError('THEMIS_TRANSACTION_CONFLICT', 'An expired key was written.');
    try {
      const unapplied = { pending, memory: log.memory };
      const { kernel } = backend.kernel;
      const areCurrent = await newestHaveExpiries(state.store, kernel, unapplied, due);
      const lapsed = due.filter((expiry, at) => areCurrent[at] && isSettled(expiry));
      const replaced = due.filter((_, at) => !areCurrent[at]);
      if (lapsed.length + replaced.length === 0) return false;
      const expiries = [lapsedHeader(lapsed.length), ...lapsed, ...replaced];
      const operations = expiries.map((expiry) => ({ type: 'del', ...expiry }) as const);
      const check = (): void => {
        if (log.ballot !== ballot || !lapsed.every(isSettled)) throw overtaken;
      };
      // The last ticket overtakes the writes that wait for room or for the sweeper, and no claim.
      await this.#committer.writeChecked(operations, { check, ticket: Number.POSITIVE_INFINITY });
      return lapsed.length + replaced.length === due.length;
    } catch (error) {
      if (error === overtaken) return false;
      throw error;
    } finally {
      recentWrites.end(reader);
    }
  }
}
