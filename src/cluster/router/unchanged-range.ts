/**
 * A scan of one moment in one round trip, without a pause. The client keeps a committed version of
 * each shard from an earlier answer. Each leader reads the range, unless a key of it is locked or
 * was written after that version. So all answers held at the moment when the calls were sent.
 *
 * The same round trip confirms the leaders: nodes that are called anyway report the ballot that
 * they have promised for the other shards. A leader with too few such voters confirms by itself.
 */

import { likelyShare, MergedCursor, type TrackedPoint } from '../../protocols/transaction/index.js';
import { assert, must, ThemisError } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import { queueMicrotask } from '../../runtime/io/index.js';
import type { KeyRange, StoreCursor } from '../../storage/state/index.js';
import {
  type Cut,
  type OpenedRange,
  type RangeRequest,
  type ShardService,
  WaitingCursor,
} from '../../store/contract/index.js';
import type { ShardLeader } from './shard-leader.js';

/** The state that a client keeps between its scans. */
export class ScanPoints {
  /** By shard. */
  readonly points = new Map<number, TrackedPoint>();
  #skips = 0;
  #skipsNext = 0;

  /** False for a growing number of scans after a failure: those pause the shards at once. */
  mayTry(): boolean {
    if (this.#skips === 0) return true;
    this.#skips--;
    return false;
  }

  succeeded(): void {
    this.#skipsNext = 0;
  }

  failed(): void {
    this.#skips = this.#skipsNext;
    this.#skipsNext = Math.min(2 * this.#skipsNext + 1, limits.pausingScansMax);
  }
}

export interface UnchangedRangeDeps {
  readonly range: KeyRange;
  readonly leaders: readonly ShardLeader[];
  readonly scans: ScanPoints;
  /** The number of entries that the reader has asked for. */
  readonly wanted: () => number;
}

/** A cut for one cursor over its range. `taken` rejects with THEMIS_TRANSACTION_CONFLICT. */
export class UnchangedRange implements Cut {
  readonly taken: Promise<void>;
  readonly #deps: UnchangedRangeDeps;
  readonly #cursors: Promise<StoreCursor[]>;
  #isIterated = false;

  /** Throws THEMIS_UNAVAILABLE while a leader is not known. */
  constructor(deps: UnchangedRangeDeps) {
    this.#deps = deps;
    const services = deps.leaders.map((leader) => leader.callNow((service) => service));
    // The first read mostly follows in this tick, and its entries come with the answers.
    this.#cursors = new Promise<void>(queueMicrotask).then(() => this.#open(services));
    this.taken = this.#cursors.then(() => deps.scans.succeeded());
  }

  iterate(): StoreCursor {
    assert(!this.#isIterated, 'a range is opened for one cursor');
    this.#isIterated = true;
    const isReverse = this.#deps.range.reverse === true;
    return new WaitingCursor(this.#cursors.then((all) => new MergedCursor(all, isReverse)));
  }

  release(): void {
    if (this.#isIterated) return;
    this.#cursors.then(closeAll, () => undefined); // A failure has closed them.
  }

  getMany = onlyIterated;
  getSync = onlyIterated;
  places = onlyIterated;

  async #open(services: readonly ShardService[]): Promise<StoreCursor[]> {
    const { range, leaders, wanted } = this.#deps;
    const called = new Set(services.map(({ node }) => node));
    const count = likelyShare(wanted(), services.length);
    const request = { range, count, isAlone: services.length === 1 };
    const cursors: StoreCursor[] = [];
    const asked: Promise<void>[] = [];
    const opened = services.map(async (service, at) => {
      const leader = must(leaders[at], 'a service has its leader');
      const answer = this.#openAt(
        service,
        witnessesOf(leader, service, called),
        request,
        cursors,
        at,
      );
      asked.push(answer);
      try {
        await leader.unlessDeposed(service, answer);
      } catch (error) {
        leader.isLost(service, error);
        throw error;
      }
    });
    try {
      await Promise.all(opened);
      if (services.every((_, at) => at in cursors)) return cursors;
      throw new ThemisError('THEMIS_TRANSACTION_CONFLICT', 'The range was written meanwhile.');
    } catch (error) {
      for (const [at, answer] of asked.entries()) {
        const close = () => closeAll([cursors[at]]);
        answer.then(close, close);
      }
      throw error;
    }
  }

  async #openAt(
    service: ShardService,
    witnesses: readonly ShardService[] | null,
    request: Omit<RangeRequest, 'since' | 'confirms'>,
    cursors: StoreCursor[],
    at: number,
  ): Promise<void> {
    const { points } = this.#deps.scans;
    const since = points.get(service.group) ?? null;
    const answer = service.openRange({ ...request, since, confirms: witnesses === null });
    // The leader confirms in place of a witness that fails.
    const promises = witnesses?.map((witness) => witness.promised().catch(() => null)) ?? [];
    const { point, voters, cursor } = await answer;
    points.set(service.group, point);
    if (cursor === null) return;
    cursors[at] = cursor;
    if (witnesses === null) return;
    const promised = await Promise.all(promises);
    const agreeing = voters.filter(({ node, incarnation }) => {
      const own = promised[witnesses.findIndex((witness) => witness.node === node)];
      return (
        node === service.node || (own?.incarnation === incarnation && own.ballot === point.ballot)
      );
    });
    if (2 * agreeing.length <= voters.length) await confirm(service, point);
  }
}

/** Followers at nodes that are called anyway, enough for a majority with the leader; else null. */
function witnessesOf(
  { services }: ShardLeader,
  leader: ShardService,
  called: ReadonlySet<number>,
): ShardService[] | null {
  const needed = Math.floor(services.length / 2);
  const others = services.filter(({ node }) => node !== leader.node && called.has(node));
  return others.length < needed ? null : others.slice(0, needed);
}

function confirm({ commits }: ShardService, point: OpenedRange['point']): Promise<void> {
  return commits.checkReads({ keys: [], ranges: [], tracked: { ...point, keys: [], spans: [] } });
}

function closeAll(cursors: readonly (StoreCursor | undefined)[]): void {
  for (const cursor of cursors) cursor?.close().catch(() => undefined); // It has no reader.
}

function onlyIterated(): never {
  throw new ThemisError('THEMIS_ASSERTION', 'The cut of a scan is only iterated.');
}
