/** Authorizes the calls of a session, by their names in calls.ts. */

import { groupOf } from '../../protocols/metadata/index.js';
import { ThemisError } from '../../runtime/base/index.js';
import type { BodyReader } from '../../runtime/codec/index.js';
import { committedShards, methods } from './calls.js';

export interface SessionGuard {
  /** The caller's name, for messages. */
  readonly caller: string;
  /** Throws THEMIS_PERMISSION_DENIED unless the caller may make calls of this name. */
  authorize(call: string): void;
  /** A call that changes the node itself has ended, with an error unless it succeeded. */
  ended(call: string, error: unknown): void;
}

/** For callers that have all rights. */
export const noGuard: SessionGuard = {
  caller: 'this process',
  authorize: () => undefined,
  ended: () => undefined,
};

/** Calls that write to a shard. To the shard of the metadata they are `changeMetadata`. */
const changes: ReadonlySet<number> = new Set([
  methods.attachSession,
  methods.writeInSession,
  methods.writeValuesInSession,
  methods.mark,
  methods.clearUpTo,
  methods.transaction,
  methods.isCommitted,
  methods.finishCommit,
  methods.prepareCommit,
  methods.prepareTracked,
  methods.takeTurn,
  methods.leaveTurn,
  methods.commit,
  methods.decideCommit,
  methods.forgetCommit,
  methods.resolveCommit,
  methods.stageCommit,
  methods.isStaged,
  methods.areCommitted,
  methods.areStaged,
  methods.finishCommits,
  methods.askVoter,
  methods.endGeneration,
  methods.clearSlots,
]);

/** Calls that no other node passes on. */
const direct: ReadonlySet<number> = new Set([methods.takeSnapshot, methods.openRelay]);

const names: ReadonlyMap<number, string> = new Map(
  Object.entries(methods).map(([name, method]) => [method, name]),
);

/** Checks the calls of one session. */
export class CallCheck {
  readonly #guard: SessionGuard;
  readonly #allowed = new Set<number>();
  #method = 0;

  constructor(guard: SessionGuard) {
    this.#guard = guard;
  }

  /** To be called before each call; a kind that was allowed stays so for the session. */
  begin(method: number): void {
    this.#method = method;
    if (this.#allowed.has(method)) return;
    this.#guard.authorize(names.get(method) ?? '');
    this.#allowed.add(method);
  }

  /**
   * The same for a call that another node gets; `body` begins with the method. Calls whose outcome
   * must be audited are refused.
   */
  relay(body: BodyReader): void {
    const method = body.u8();
    if (direct.has(method)) {
      const message = `${names.get(method)} needs a connection to the node itself.`;
      throw new ThemisError('THEMIS_PERMISSION_DENIED', message);
    }
    this.begin(method);
    if (method === methods.commit)
      for (const shard of committedShards.read(body)) this.useShard(shard);
    else if (changes.has(method)) this.useShard(body.varint());
  }

  /** The call that was begun last goes to this shard. */
  useShard(group: number): void {
    if (groupOf(group) === 0 && changes.has(this.#method)) this.#guard.authorize('changeMetadata');
  }
}
