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

/** Edges of selected kinds, grouped by source node. */
interface Outgoing {
  /** Edges of node n are those from starts[n] to before starts[n + 1]. */
  readonly starts: Int32Array;
  readonly edges: Int32Array;
}

export class Graph {
  readonly nodes: number;
  readonly edges: Edge[] = [];

  constructor(nodes: number) {
    this.nodes = nodes;
  }

  add(from: number, to: number, kind: number, label = -1): void {
    if (from !== to) this.edges.push({ from, to, kind, label });
  }

  /** The component of each node, over edges of these kinds. */
  components(kinds: number): Int32Array {
    return new ComponentSearch(this.nodes, this.edges, this.#outgoing(kinds)).run();
  }

  /** The edges of a shortest path over these kinds, or null. */
  path(from: number, to: number, kinds: number): Edge[] | null {
    const { starts, edges } = this.#outgoing(kinds);
    const reachedBy = new Map<number, Edge>();
    let frontier = [from];
    while (frontier.length > 0 && !reachedBy.has(to)) {
      const next: number[] = [];
      for (const node of frontier) {
        for (let at = starts[node] ?? 0; at < (starts[node + 1] ?? 0); at++) {
          const edge = must(this.edges[edges[at] ?? -1], 'an edge');
          if (reachedBy.has(edge.to)) continue;
          reachedBy.set(edge.to, edge);
          next.push(edge.to);
        }
      }
      frontier = next;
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

  #outgoing(kinds: number): Outgoing {
    const starts = new Int32Array(this.nodes + 2);
    for (const { from, kind } of this.edges) {
      if ((kind & kinds) !== 0) starts[from + 2] = (starts[from + 2] ?? 0) + 1;
    }
    for (let node = 2; node < starts.length; node++) {
      starts[node] = (starts[node] ?? 0) + (starts[node - 1] ?? 0);
    }
    // Filling advances each start to the next node's, so the starts are stored shifted by one.
    const edges = new Int32Array(starts[this.nodes + 1] ?? 0);
    this.edges.forEach(({ from, kind }, at) => {
      if ((kind & kinds) === 0) return;
      const place = starts[from + 1] ?? 0;
      edges[place] = at;
      starts[from + 1] = place + 1;
    });
    return { starts, edges };
  }
}

class ComponentSearch {
  readonly #edges: readonly Edge[];
  readonly #outgoing: Outgoing;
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

  constructor(nodes: number, edges: readonly Edge[], outgoing: Outgoing) {
    this.#edges = edges;
    this.#outgoing = outgoing;
    this.#component = new Int32Array(nodes).fill(-1);
    this.#found = new Int32Array(nodes);
    this.#lowest = new Int32Array(nodes);
    this.#next = outgoing.starts.slice(0, nodes);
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
      if (at < (this.#outgoing.starts[node + 1] ?? 0)) {
        this.#next[node] = at + 1;
        const { to } = must(this.#edges[this.#outgoing.edges[at] ?? -1], 'an edge');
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
