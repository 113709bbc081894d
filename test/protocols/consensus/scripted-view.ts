/** Who hears whom in a scripted world: what heartbeats would have told each node by now. */
import type { ClusterView } from '../../../src/protocols/consensus/index.ts';

/** What the world knows, which every view is made of. */
export interface Facts {
  readonly nodes: () => Iterable<number>;
  readonly isRunning: (node: number) => boolean;
  /** Does what `from` sends reach `to`? */
  readonly carries: (from: number, to: number) => boolean;
  readonly isFit: (node: number) => boolean;
  readonly bootOf: (node: number) => number;
}

export class ScriptedView implements ClusterView {
  readonly #self: number;
  readonly #facts: Facts;
  readonly #boots = new Map<number, number>();
  #heard = new Map<number, ReadonlySet<number>>();
  #seen = '';
  version = 0;
  readonly leaderless = 0;
  readonly graceMs = 0;

  constructor(self: number, facts: Facts) {
    this.#self = self;
    this.#facts = facts;
    this.look();
  }

  /** Takes in what changed; true if anything did. */
  look(): boolean {
    this.#heard = new Map();
    for (const node of [...this.#facts.nodes()].sort((a, b) => a - b)) {
      if (!this.#hearsFrom(this.#self, node)) continue;
      this.#boots.set(node, this.#facts.bootOf(node));
      const heard = [...this.#facts.nodes()].filter((other) => this.#hearsFrom(node, other));
      this.#heard.set(node, new Set(heard));
    }
    const rows = [...this.#heard].map(([node, heard]) => {
      return `${node} ${[...heard]} ${this.#facts.isFit(node)} ${this.#boots.get(node)}`;
    });
    const seen = rows.join(';');
    const changed = seen !== this.#seen;
    if (changed) this.version++;
    this.#seen = seen;
    return changed;
  }

  get fit(): boolean {
    return this.#facts.isFit(this.#self);
  }

  hears(node: number): boolean {
    return this.#heard.has(node);
  }

  heardBy(node: number): ReadonlySet<number> {
    return this.#heard.get(node) ?? new Set();
  }

  leadsLast(): boolean {
    return false;
  }

  isFit(node: number): boolean {
    return this.#facts.isFit(node);
  }

  bootOf(node: number): number {
    return this.#boots.get(node) ?? 0;
  }

  #hearsFrom(node: number, other: number): boolean {
    if (!this.#facts.isRunning(node) || !this.#facts.isRunning(other)) return false;
    return node === other || this.#facts.carries(other, node);
  }
}
