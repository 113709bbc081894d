/**
 * A scan of one moment in one round trip, without a pause. The client keeps a committed version of
 * each shard from an earlier answer. Each leader reads the range, unless a key of it is locked or
 * was written after that version. So all answers held at the moment when the calls were sent.
 *
 * Each node gets one call, and merges the shards that it leads. A node that leads all of them needs
 * no earlier version: it takes their committed versions within one tick.
 *
 * The same round trip confirms the leaders: nodes that are called anyway report the ballot that
 * they have promised for the other shards. A leader with too few such voters confirms by itself.
 */

import { likelyShare, type TrackedPoint } from '../../protocols/transaction/index.js';
import type { KeyRange } from '../../runtime/base/index.js';
import { assert, groupBy, harmless, must, ThemisError } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import { queueMicrotask } from '../../runtime/io/index.js';
import type { StoreCursor } from '../../storage/state/index.js';
import {
  type Cut,
  closeRange,
  mergedCursor,
  type OpenedRange,
  type OpenedRanges,
  type ReplicaPromise,
  type ShardCut,
  type ShardService,
} from '../../store/contract/index.js';
import { WaitingCursor } from '../../store/scans/index.js';
import { openRangesAt } from './legacy.js';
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

interface ScannedShard {
  readonly leader: ShardLeader;
  readonly service: ShardService;
  /** The followers that confirm the leader; null if it confirms by itself. */
  readonly witnesses: readonly ShardService[] | null;
}

/** The call to one node. */
interface NodeCall {
  readonly led: readonly ScannedShard[];
  readonly witnessed: readonly ShardService[];
  readonly answer: Promise<OpenedRanges>;
}

/** A cut for one cursor over its range. `taken` rejects with THEMIS_TRANSACTION_CONFLICT. */
export class UnchangedRange implements Cut {
  readonly taken: Promise<void>;
  readonly #deps: UnchangedRangeDeps;
  readonly #cursors: Promise<StoreCursor[]>;
  /** Set before `taken` resolves. */
  #answered: readonly { readonly call: NodeCall; readonly answer: OpenedRanges }[] = [];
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
    return new WaitingCursor(this.#cursors.then((all) => mergedCursor(all, isReverse)));
  }

  release(): void {
    if (this.#isIterated) return;
    const close = (cursors: StoreCursor[]): void => {
      for (const cursor of cursors) closeRange({ cursor });
    };
    this.#cursors.then(close, harmless('a failure has closed the cursors'));
  }

  async places(): Promise<ShardCut[]> {
    await this.taken;
    return this.#answered.flatMap(({ call, answer }) => {
      return call.led.map(({ service }, at) => {
        return { shard: service.group, version: leaderAt(answer, at).point.version, laterKeys: [] };
      });
    });
  }

  async mustMove(): Promise<boolean> {
    const asked = this.#answered.map(({ answer }) => answer.mustMove?.());
    return (await Promise.all(asked)).includes(true);
  }

  getMany = onlyIterated;
  getSync = onlyIterated;

  async #open(services: readonly ShardService[]): Promise<StoreCursor[]> {
    const called = new Set(services.map(({ node }) => node));
    const shards = services.map((service, at): ScannedShard => {
      const leader = must(this.#deps.leaders[at], 'a service has its leader');
      return { leader, service, witnesses: witnessesOf(leader, service, called) };
    });
    const witnesses = groupBy(
      shards.flatMap((shard) => shard.witnesses ?? []),
      ({ node }) => node,
    );
    const calls = Array.from(
      groupBy(shards, ({ service }) => service.node),
      ([node, led]) => this.#call(led, witnesses.get(node) ?? [], shards.length),
    );
    try {
      const answers = await Promise.all(calls.map(unlessDeposed));
      const cursors = answers.flatMap(({ cursor }) => cursor ?? []);
      if (cursors.length < answers.length) {
        throw new ThemisError('THEMIS_TRANSACTION_CONFLICT', 'The range was written meanwhile.');
      }
      if (witnesses.size > 0) await confirmByWitnesses(calls, answers);
      this.#answered = calls.map((call, at) => ({ call, answer: answers[at] as OpenedRanges }));
      return cursors;
    } catch (error) {
      for (const { answer } of calls) answer.then(closeRange, harmless('the first error counts'));
      throw error;
    }
  }

  #call(
    led: readonly ScannedShard[],
    witnessed: readonly ShardService[],
    shards: number,
  ): NodeCall {
    const { range, scans, wanted } = this.#deps;
    const services = [...led.map(({ service }) => service), ...witnessed];
    const serviceOf = (shard: number): ShardService => {
      return must(
        services.find(({ group }) => group === shard),
        'the node has the shard',
      );
    };
    const share = Math.min(wanted(), led.length * likelyShare(wanted(), shards));
    const answer = openRangesAt(must(services[0], 'a called node leads'), serviceOf, {
      range,
      // One entry more shows that a range of just the wanted entries has ended, which saves the
      // call that closes it. The stream of a value wants one entry, and counts as one read.
      count: share > 1 ? share + 1 : share,
      hasAll: led.length === shards,
      led: led.map(({ service: { group }, witnesses }) => {
        return {
          shard: group,
          since: scans.points.get(group) ?? null,
          confirms: witnesses === null,
        };
      }),
      witnessed: witnessed.map(({ group }) => group),
    }).then((opened) => {
      for (const [at, { service }] of led.entries()) {
        scans.points.set(service.group, leaderAt(opened, at).point);
      }
      return opened;
    });
    return { led, witnessed, answer };
  }
}

/** The node's answer. Rejects as soon as one of its shards has another leader. */
function unlessDeposed({ led, answer }: NodeCall): Promise<OpenedRanges> {
  return Promise.race(led.map(({ leader, service }) => leader.unlessDeposed(service, answer)));
}

function leaderAt({ leaders }: OpenedRanges, at: number): Omit<OpenedRange, 'cursor'> {
  return must(leaders[at], 'each shard has an answer');
}

/** A leader with too few agreeing witnesses confirms by itself. */
async function confirmByWitnesses(
  calls: readonly NodeCall[],
  answers: readonly OpenedRanges[],
): Promise<void> {
  const promised = new Map<ShardService, ReplicaPromise | null | undefined>();
  for (const [node, { witnessed }] of calls.entries()) {
    for (const [at, witness] of witnessed.entries())
      promised.set(witness, answers[node]?.promises[at]);
  }
  const confirmed = calls.flatMap(({ led }, node) => {
    return led.flatMap(({ leader, service, witnesses }, at) => {
      if (witnesses === null) return [];
      const { point, voters } = leaderAt(must(answers[node], 'each node has answered'), at);
      const agreeing = voters.filter((voter) => {
        const witness = witnesses.find((one) => one.node === voter.node);
        const own = witness && promised.get(witness);
        const agrees = own?.incarnation === voter.incarnation && own.ballot === point.ballot;
        return agrees || voter.node === service.node;
      });
      if (2 * agreeing.length > voters.length) return [];
      return [leader.unlessDeposed(service, confirm(service, point))];
    });
  });
  await Promise.all(confirmed);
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

function onlyIterated(): never {
  throw new ThemisError('THEMIS_ASSERTION', 'The cut of a scan is only iterated.');
}
