/**
 * An oracle for moves of fragments. After each event it takes the fragments from the indexes of the
 * devices, and tries every loss of nodes and of a zone: no stripe may survive less than it did.
 */
import type { Manifest } from '../../../src/storage/blob/index.ts';
import type { DeviceSet } from '../../../src/storage/device/index.ts';
import type { DirectedCluster } from './directed-cluster.ts';

interface Copy {
  readonly stripe: string;
  readonly number: number;
  readonly node: number;
}

export class FragmentWatch {
  /** Fragments that running nodes have stored since the watch began. */
  stored = 0;
  readonly #cluster: DirectedCluster;
  readonly #data: number;
  readonly #zones: string;
  /** By machine. A stopped machine keeps its last copies, until it has read its disk again. */
  readonly #seen = new Map<number, { devices: DeviceSet; count: number; copies: Copy[] }>();
  /** By stripe, when first seen: the nodes that it could lose, and 1 if it could lose any zone. */
  readonly #first = new Map<string, readonly [nodes: number, zones: number]>();

  constructor(cluster: DirectedCluster, { data }: Pick<Manifest, 'data'>, zones = '') {
    this.#cluster = cluster;
    this.#data = data;
    this.#zones = zones;
    this.#look();
    this.stored = 0;
  }

  /** The number of fragments on each machine. */
  get counts(): number[] {
    return this.#cluster.machines.map(({ number }) => this.#seen.get(number)?.count ?? 0);
  }

  until(what: string, isDone: () => boolean): void {
    this.#cluster.run.until(60_000, what, () => {
      this.#look();
      return isDone() ? null : `the nodes have ${this.counts} fragments`;
    });
  }

  pass(ms: number): void {
    const { run, nowMs } = this.#cluster;
    run.scheduler.run(nowMs + ms, () => {
      this.#look();
      return run.hasFailed;
    });
  }

  #look(): void {
    let isChanged = false;
    for (const { number: node, fragments } of this.#cluster.machines) {
      const before = this.#seen.get(node);
      const { opened: devices = null, count = 0 } = fragments ?? {};
      if (devices === null || (before?.devices === devices && before.count === count)) continue;
      const copies: Copy[] = [];
      devices.visit(0, Number.MAX_SAFE_INTEGER, ({ blob, stripe, number }) => {
        copies.push({ stripe: `${stripe} of value ${blob}`, number, node });
      });
      const added = before?.devices === devices ? count - before.count : 0;
      this.stored += Math.max(0, added);
      this.#seen.set(node, { devices, count, copies });
      isChanged = true;
    }
    if (isChanged) this.#check();
  }

  #check(): void {
    const all = [...this.#seen.values()].flatMap(({ copies }) => copies);
    for (const stripe of new Set([...this.#first.keys(), ...all.map((copy) => copy.stripe)])) {
      const now = this.#survived(all.filter((copy) => copy.stripe === stripe));
      const [nodes, zones] = this.#first.get(stripe) ?? now;
      if (now[0] < nodes || now[1] < zones) {
        throw new Error(`redundancy: stripe ${stripe} survives ${now}, not ${[nodes, zones]}`);
      }
      if (!this.#first.has(stripe)) this.#first.set(stripe, now);
    }
  }

  #survived(copies: readonly Copy[]): [nodes: number, zones: number] {
    const survives = (isLost: (node: number) => boolean): boolean => {
      const left = copies.filter(({ node }) => !isLost(node));
      return new Set(left.map(({ number }) => number)).size >= this.#data;
    };
    const { length } = this.#cluster.machines;
    const losses = Array.from({ length: 2 ** length }, (_, bits) => {
      return this.#cluster.machines.flatMap(({ number }, at) => ((bits >> at) & 1 ? number : []));
    });
    const fatal = losses.filter((lost) => !survives((node) => lost.includes(node)));
    const anyZone = [...this.#zones].every((zone) => {
      return survives((node) => this.#zones[node - 1] === zone);
    });
    return [Math.min(...fatal.map((lost) => lost.length)) - 1, Number(anyZone)];
  }
}
