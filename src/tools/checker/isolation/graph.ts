/**
 * A graph with kinds of edges: its strongly connected components (Tarjan's algorithm without
 * recursion) and shortest paths. Linear in nodes and edges.
 */
import { must } from '../../../runtime/base/index.js';

export interface Edge {
  readonly from: number;
  readonly to: number;
  /** One bit. */
  readonly kind: number;
  /** The caller's label for the edge. */
  readonly label: number;
}

export class Graph {
  readonly nodes: number;
  readonly edges: Edge[] = [];
  /** By source node. */
  readonly #outgoing: Edge[][];

  constructor(nodes: number) {
    this.nodes = nodes;
    this.#outgoing = Array.from({ length: nodes }, () => []);
  }

  add(from: number, to: number, kind: number, label = -1): void {
    if (from === to) return;
    const edge = { from, to, kind, label };
    this.edges.push(edge);
    must(this.#outgoing[from], 'a node of the graph').push(edge);
  }

  /** The component of each node, over edges of these kinds. */
  components(kinds: number): Int32Array {
    return new ComponentSearch(this.#outgoing, kinds).run();
  }

  /** The edges of a shortest path over these kinds, or null. */
  path(from: number, to: number, kinds: number): Edge[] | null {
    const reachedBy = new Map<number, Edge>();
    const queue = [from];
    for (const node of queue) {
      if (reachedBy.has(to)) break;
      for (const edge of this.#outgoing[node] ?? []) {
        if ((edge.kind & kinds) === 0 || reachedBy.has(edge.to)) continue;
        reachedBy.set(edge.to, edge);
        queue.push(edge.to);
      }
    }
    if (!reachedBy.has(to)) return null;
    const path: Edge[] = [];
    for (let node = to; node !== from || path.length === 0; ) {
      const edge = must(reachedBy.get(node), 'a node that was reached');
      path.push(edge);
      node = edge.from;
    }
    return path.reverse();
  }
}

class ComponentSearch {
  readonly #outgoing: readonly (readonly Edge[])[];
  readonly #kinds: number;
  readonly #component: Int32Array;
  /** Order of discovery from 1 on; 0 for a node that was not visited. */
  readonly #found: Int32Array;
  /** For each node, the earliest stack node that it reaches (Tarjan's lowlink). */
  readonly #lowest: Int32Array;
  /** For each node, the next edge to follow. */
  readonly #next: Int32Array;
  readonly #stack: number[] = [];
  #count = 0;
  #components = 0;

  constructor(outgoing: readonly (readonly Edge[])[], kinds: number) {
    const nodes = outgoing.length;
    this.#kinds = kinds;
    this.#outgoing = outgoing;
    this.#component = new Int32Array(nodes).fill(-1);
    this.#found = new Int32Array(nodes);
    this.#lowest = new Int32Array(nodes);
    this.#next = new Int32Array(nodes);
  }

  run(): Int32Array {
    for (let node = 0; node < this.#found.length; node++) {
      if (this.#found[node] === 0) this.#visitFrom(node);
    }
    return this.#component;
  }

  #visitFrom(start: number): void {
    const trail = [start];
    this.#enter(start);
    for (let node = trail.at(-1); node !== undefined; node = trail.at(-1)) {
      const at = this.#next[node] ?? 0;
      const edge = this.#outgoing[node]?.[at];
      if (edge !== undefined) {
        this.#next[node] = at + 1;
        const { to, kind } = edge;
        if ((kind & this.#kinds) === 0) continue;
        if (this.#found[to] === 0) {
          this.#enter(to);
          trail.push(to);
        } else if (this.#component[to] === -1) {
          this.#lower(node, this.#found[to] ?? 0);
        }
        continue;
      }
      trail.pop();
      const parent = trail.at(-1);
      if (parent !== undefined) this.#lower(parent, this.#lowest[node] ?? 0);
      if (this.#lowest[node] === this.#found[node]) this.#close(node);
    }
  }

  #enter(node: number): void {
    this.#count++;
    this.#found[node] = this.#count;
    this.#lowest[node] = this.#count;
    this.#stack.push(node);
  }

  #lower(node: number, found: number): void {
    this.#lowest[node] = Math.min(this.#lowest[node] ?? 0, found);
  }

  /** A node that reaches no earlier node is a root: its component is the stack from it upward. */
  #close(first: number): void {
    const component = this.#components++;
    for (let node = -1; node !== first; ) {
      node = must(this.#stack.pop(), 'the stack has the first node');
      this.#component[node] = component;
    }
  }
}
