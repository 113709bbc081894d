/**
 * One comparison of a group's replicas, at its leader. It goes through the keys in steps:
 *
 *   1  the leader sends every voter the first key of the step
 *   2  it proposes a mark, at which each voter hashes a bounded range (range-digests.ts)
 *   3  if the hashes differ, further steps list that range key by key
 *
 * Each step has a mark of its own, so no snapshot of LevelDB lives long, and a pass can be resumed.
 */
import { isThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { pause, type Timers } from '../../../runtime/io/index.ts';
import type { DigestQuery, RangeDigest } from '../../../storage/state/index.ts';
import type {
  ComparisonRequest,
  ReplicaDifference,
  ShardComparison,
} from '../../../store/contract/index.ts';

export interface ComparedGroup {
  readonly group: number;
  readonly voters: readonly number[];
  readonly timers: Timers;
  /** Whether the replicas should hash with the priority of an operator's request. */
  isUrgent(): boolean;
  /** Rejects if the node does not answer in time. */
  ask(node: number, request: ComparisonRequest): Promise<unknown>;
  nextId(): number;
  /** Returns the mark's index. Throws once the leader or the voters have changed. */
  mark(id: number): Promise<number>;
}

type Disagreement = Pick<ReplicaDifference, 'cause' | 'nodes'>;

/** Invariant: a replica counts as right only if it took part in every step. */
export class ComparisonPass {
  /** The first key that not all voters have agreed on yet, in hexadecimal; null after the last. */
  agreedUpTo: string | null;
  readonly #group: ComparedGroup;
  readonly #quorum: number;
  #from: string | null;
  /** Set while steps list keys: where the range ends whose hashes differed. */
  #listing: { readonly end: string | null } | null = null;
  #index = 0;
  #unlistedKeys = 0;
  readonly #uncompared = new Map<number, string>();
  readonly #differences: ReplicaDifference[] = [];
  /** The positions in `#differences` of the ranges that end at the previous key. */
  #open = new Map<string, number>();
  readonly #wrong = { data: new Set<number>(), get: new Set<number>() };

  constructor(group: ComparedGroup, from: string) {
    this.#group = group;
    this.#quorum = Math.floor(group.voters.length / 2) + 1;
    this.#from = from;
    this.agreedUpTo = from;
  }

  get hasDifferences(): boolean {
    return this.#differences.length > 0;
  }

  get isAtEnd(): boolean {
    return this.#from === null;
  }

  /** Compares the next range. Returns false if none was left. */
  async step(): Promise<boolean> {
    if (this.#from === null) return false;
    const digests = await this.#digests({ from: this.#from, listsKeys: this.#listing !== null });
    const all = [...digests.values()];
    const [next = null] = all.flatMap((digest) => digest.next ?? []).sort();
    if (this.#listing !== null) {
      this.#compareKeys(digests, next);
      const { end } = this.#listing;
      if (next === null || (end !== null && next >= end)) this.#listing = null;
    } else if (all.some((one) => one.isMisread || one.next !== next || one.hash !== all[0]?.hash)) {
      this.#listing = { end: next };
      return true;
    } else this.#open.clear();
    this.#from = next;
    if (!this.hasDifferences && this.#uncompared.size === 0) this.agreedUpTo = next;
    return true;
  }

  /**
   * Has wrong replicas rebuilt. A rebuild copies the data of another replica, so a quorum whose
   * data was right at every key must remain: that is known only at the end of a pass.
   */
  async finish(): Promise<ShardComparison> {
    const { group, ask } = this.#group;
    const { data, get } = this.#wrong;
    const right = this.#present.filter((node) => !data.has(node));
    const spare = right.length - this.#quorum;
    const misreading = right.filter((node) => get.has(node));
    const rebuilt: number[] = [];
    for (const node of spare < 0 ? [] : [...data, ...misreading.slice(0, spare)]) {
      await this.#attempt(node, this.#uncompared, async () => {
        await ask(node, { kind: 'rebuild', group, index: this.#index });
        rebuilt.push(node);
      });
    }
    const uncompared = [...this.#uncompared].map(([node, why]) => ({ node, why }));
    const otherwise = uncompared.length > 0 ? 'incomplete' : 'equal';
    const result = this.hasDifferences ? 'different' : otherwise;
    const [differences, unlistedKeys] = [this.#differences, this.#unlistedKeys];
    return { shard: group, result, differences, unlistedKeys, uncompared, rebuilt };
  }

  get #present(): number[] {
    return this.#group.voters.filter((node) => !this.#uncompared.has(node));
  }

  /** The digests at one index, by node. A voter that keeps failing is left out from here on. */
  async #digests(query: DigestQuery): Promise<Map<number, RangeDigest>> {
    const { group, ask, timers } = this.#group;
    for (let attempt = 1; ; attempt++) {
      const id = this.#group.nextId();
      const failures = new Map<number, string>();
      const digests = new Map<number, RangeDigest>();
      const atEach = (work: (node: number) => Promise<unknown>) => {
        const nodes = this.#present.filter((node) => !failures.has(node));
        return Promise.all(nodes.map((node) => this.#attempt(node, failures, work)));
      };
      const isRequested = this.hasDifferences || this.#group.isUrgent();
      await atEach((node) => ask(node, { kind: 'expect', group, id, query, isRequested }));
      this.#index = await this.#group.mark(id);
      await atEach(async (node) => {
        const digest = (await ask(node, { kind: 'digest', group, id })) as RangeDigest;
        if (digest.index === this.#index) digests.set(node, digest);
        else failures.set(node, 'It was too busy to read its state at the compared entry.');
      });
      if (failures.size === 0 || attempt === limits.comparisonAttemptsMax) {
        for (const [node, why] of failures) this.#uncompared.set(node, why);
        return digests;
      }
      await pause(timers, attempt * limits.comparisonRetryMs);
    }
  }

  async #attempt(
    node: number,
    failures: Map<number, string>,
    work: (node: number) => Promise<unknown>,
  ): Promise<void> {
    try {
      await work(node);
    } catch (error) {
      if (!isThemisError(error)) throw error;
      failures.set(node, error.message);
    }
  }

  /** Compares the keys below `end`, which every digest covers. */
  #compareKeys(digests: ReadonlyMap<number, RangeDigest>, end: string | null): void {
    const nodes = [...digests.keys()].sort((a, b) => a - b);
    const lists = new Map(
      [...digests].map(([node, { keys }]) => [node, new Map(keys.map((one) => [one[0], one]))]),
    );
    const keys = new Set([...lists.values()].flatMap((list) => [...list.keys()]));
    for (const key of [...keys].filter((one) => end === null || one < end).sort()) {
      const hashAt = (node: number) => lists.get(node)?.get(key)?.[1];
      const unlike = (node: number) => nodes.filter((other) => hashAt(other) !== hashAt(node));
      const agreed = nodes.find((node) => nodes.length - unlike(node).length >= this.#quorum);
      const isSplit = agreed === undefined && nodes.some((node) => unlike(node).length > 0);
      this.#add(key, [
        { cause: 'data', nodes: agreed === undefined ? [] : unlike(agreed) },
        { cause: 'no-quorum', nodes: isSplit ? nodes : [] },
        { cause: 'get', nodes: nodes.filter((node) => lists.get(node)?.get(key)?.[2]) },
      ]);
    }
  }

  #add(key: string, found: readonly Disagreement[]): void {
    const open = new Map<string, number>();
    for (const { cause, nodes } of found.filter((one) => one.nodes.length > 0)) {
      for (const node of nodes) this.#wrong[cause === 'get' ? 'get' : 'data'].add(node);
      const name = `${cause} ${nodes}`;
      const at = this.#open.get(name) ?? this.#differences.length;
      if (at === limits.comparisonRangesMax) {
        this.#unlistedKeys++;
        continue;
      }
      const { first = key, keys = 0 } = this.#differences[at] ?? {};
      this.#differences[at] = { first, last: key, keys: keys + 1, nodes, cause };
      open.set(name, at);
    }
    this.#open = open;
  }
}
