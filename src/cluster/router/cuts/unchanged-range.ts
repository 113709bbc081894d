/** The cut of a scan that pauses no shard, and takes one round trip: see leader-round.ts. */

import { likelyShare } from '../../../protocols/transaction/index.ts';
import type { KeyRange } from '../../../runtime/base/index.ts';
import { assert, harmless, must, ThemisError } from '../../../runtime/base/index.ts';
import { queueMicrotask } from '../../../runtime/io/index.ts';
import type { StoreCursor } from '../../../storage/state/index.ts';
import {
  type Cut,
  closeRange,
  mergedCursor,
  type OpenedRanges,
  type ShardCut,
  type ShardService,
} from '../../../store/contract/index.ts';
import { WaitingCursor } from '../../../store/scans/index.ts';
import {
  type AnswerOfNode,
  askLeaders,
  leaderAt,
  type ScanPoints,
  type ShardsOfNode,
} from '../reads/leader-round.ts';
import type { ShardLeader } from '../routes/shard-leader.ts';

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
  /** Set before `taken` resolves. */
  #answered: readonly AnswerOfNode<OpenedRanges>[] = [];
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

  async shardCuts(): Promise<ShardCut[]> {
    await this.taken;
    return this.#answered.flatMap(({ shards, answer }) => {
      return shards.map(({ service }, at) => {
        return { shard: service.group, version: leaderAt(answer, at).version, laterKeys: [] };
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
    const { leaders, scans } = this.#deps;
    this.#answered = await askLeaders<OpenedRanges>({
      leaders,
      services,
      scans,
      ask: (ofNode, shards) => this.#openAt(ofNode, shards),
      isRefusal: ({ cursor }) => cursor === null,
      discard: closeRange,
    });
    return this.#answered.flatMap(({ answer }) => answer.cursor ?? []);
  }

  #openAt(services: readonly ShardService[], shards: ShardsOfNode): Promise<OpenedRanges> {
    const { range, leaders, wanted } = this.#deps;
    const share = Math.min(wanted(), services.length * likelyShare(wanted(), leaders.length));
    // One entry more shows that a range of just the wanted entries has ended, which saves the
    // call that closes it. The stream of a value wants one entry, and counts as one read.
    const count = share > 1 ? share + 1 : share;
    const opened = services[0]?.openRanges?.({ range, count, ...shards });
    return must(opened, 'a client has only remote nodes');
  }
}

function onlyIterated(): never {
  throw new ThemisError('THEMIS_ASSERTION', 'The cut of a scan is only iterated.');
}
