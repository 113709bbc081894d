/** Admits the reads and writes of clients at the shards of a node. */

import { groupOf } from '../../../protocols/metadata/index.ts';
import { KiB } from '../../../runtime/base/index.ts';
import type { BodyReader } from '../../../runtime/codec/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { Handler, PendingAnswer, Resources } from '../../frames/index.ts';
import {
  type CallPolicy,
  type ClientShare,
  type ClientShares,
  LoadShare,
  ResourceLedger,
  type SharedLoad,
  type ShareHolding,
  unlimitedShare,
} from '../../resilience/index.ts';
import { shardList } from '../calls/commit-codecs.ts';
import { methodOf, methods } from '../calls/table.ts';

type AdmitCall = (method: number, body: BodyReader, handler: Handler) => PendingAnswer;

/**
 * Refuses the reads and writes of clients at shards that are overloaded.
 *
 * Invariants: all connections share the queues of a shard. The metadata shard has none.
 */
export class NodeLoad {
  readonly #policy: CallPolicy;
  readonly #isServed: (shard: number) => boolean;
  readonly #shares: ClientShares | undefined;
  /** Keyed by 2 * group for reads, and 2 * group + 1 for writes. */
  readonly #queues = new Map<number, SharedLoad>();

  constructor(policy: CallPolicy, isServed: (shard: number) => boolean, shares?: ClientShares) {
    this.#shares = shares;
    this.#policy = policy;
    this.#isServed = isServed;
  }

  /** Returns the admission control of one connection. */
  forClient(client: string): AdmitCall {
    const shares = new Map<number, LoadShare>();
    return (method, body, handler) => {
      const load = methodOf(method)?.load ?? null;
      if (load === null) return handler(body);
      const isWrite = load === 'write';
      const { bytes, at, left } = body;
      const shard = body.varint();
      body.reset(bytes, at, at + left);
      const group = groupOf(shard);
      const queue = 2 * group + (isWrite ? 1 : 0);
      let share = shares.get(queue);
      if (share === undefined) {
        // Clients read the slot map in group 0.
        if (group === 0 || !this.#isServed(shard)) return handler(body);
        share = new LoadShare(
          this.#queueOf(queue, `${isWrite ? 'Writes to' : 'Reads of'} shard ${group}`),
          client,
        );
        shares.set(queue, share);
      }
      return share.admit<unknown>(left, () => handler(body)) as PendingAnswer;
    };
  }

  #queueOf(queue: number, name: string): SharedLoad {
    const load: SharedLoad = this.#queues.get(queue) ?? {
      limit: this.#policy.newLimit(name, () => undefined),
      clients: 0,
      ledger: new ResourceLedger(),
      refused: () => this.#shares?.refused('load', load.ledger),
    };
    this.#queues.set(queue, load);
    return load;
  }
}

/** These calls end work that was admitted, or wait in another row, so none is refused. */
const uncounted = new Set(
  [
    methods.attachSession,
    methods.openCommands,
    methods.leaveTurn,
    methods.outlastExpiries,
    methods.decideCommit,
    methods.stageCommit,
    methods.forgetCommit,
    methods.areCommitted,
    methods.areStaged,
    methods.finishCommits,
    methods.askVoter,
    methods.resolveCommit,
  ].map(({ number }) => number),
);

/** Admits the calls of one session. Another node is not limited, unless it relays for a client. */
export class SessionAdmission {
  share: ClientShare;
  readonly #load: NodeLoad | undefined;
  readonly #shares: ClientShares | undefined;
  readonly #resources: Resources;
  readonly #isIdle: () => boolean;
  #admit: AdmitCall = (_, body, handler) => handler(body);
  #relay: ShareHolding | null = null;

  /** `isIdle`: whether the session has no open call. */
  constructor(
    load: NodeLoad | undefined,
    shares: ClientShares | undefined,
    resources: Resources,
    isIdle: () => boolean,
  ) {
    this.share = shares?.of(null) ?? unlimitedShare;
    this.#load = load;
    this.#shares = shares;
    this.#resources = resources;
    this.#isIdle = isIdle;
    // The session of another node has the cuts and cursors of all its clients.
    resources.max = Number.POSITIVE_INFINITY;
  }

  /** Call it before the first call. */
  limitAs(client: string): void {
    this.share = this.#shares?.of(client) ?? this.share;
    this.#admit = this.#load?.forClient(client) ?? this.#admit;
    this.#resources.max = limits.openResourcesMax;
  }

  /** Like `limitAs`, and counts the relay's connection. Throws THEMIS_UNAVAILABLE. */
  relayedFor(client: string): void {
    this.limitAs(client);
    this.#relay = this.share.take('connections');
  }

  /** A write counts in the client's share of its first shard, until it has ended. */
  begin(method: number, body: BodyReader, handler: Handler): PendingAnswer {
    const { share } = this;
    const bytes = body.left;
    share.called(bytes);
    const shard = this.#countedShard(method, body);
    if (shard === null) return this.#admit(method, body, handler);
    const { release } = share.take('writes', bytes + limits.writerWaitingBytes, shard);
    return share.write<unknown>(bytes, () => {
      try {
        const answer = this.#admit(method, body, handler);
        answer.then(release, release);
        return answer;
      } catch (error) {
        release();
        throw error;
      }
    }) as PendingAnswer;
  }

  close(): void {
    this.#relay?.release();
  }

  /** A short write that is the session's only open call is always admitted, at no cost. */
  #countedShard(method: number, body: BodyReader): number | null {
    const changes = methodOf(method)?.changes ?? null;
    if (changes === null || this.share.client === null) return null;
    const { bytes, at, left } = body;
    if ((left <= KiB && this.#isIdle()) || uncounted.has(method)) return null;
    const shard = changes === 'shard' ? body.varint() : (shardList.read(body)[0] ?? 0);
    body.reset(bytes, at, at + left);
    return groupOf(shard);
  }
}
