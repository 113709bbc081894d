/**
 * A graph with kinds of edges: its strongly connected components (Tarjan's algorithm without
 * recursion) and shortest paths. Linear in nodes and edges.
 */
import { must } from '../../../runtime/base/index.ts';

export interface Edge {
  readonly from: number;
  readonly to: number;
  /** One bit. */
  readonly kind: number;
  /** The key that causes the dependency; empty for process and real-time order. */
  readonly key: string;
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

  add(from: number, to: number, kind: number, key = ''): void {
    if (from === to) return;
    const edge = { from, to, kind, key };
    this.edges.push(edge);
    must(this.#outgoing[from], 'a node of the graph').push(edge);
  }

  /** The component of each node, over edges of these kinds. */
  components(kinds: number): Int32Array {
    const component = new Int32Array(this.nodes).fill(-1);
    /** Order of discovery from 1 on; 0 for a node that was not visited. */
    const found = new Int32Array(this.nodes);
    /** For each node, the earliest stack node that it reaches (Tarjan's lowlink). */
    const lowest = new Int32Array(this.nodes);
    /** For each node, the next edge to follow. */
    const next = new Int32Array(this.nodes);
    const stack: number[] = [];
    /** The path of the depth-first search, in place of recursion. */
    const trail: number[] = [];
    let [visited, components] = [0, 0];
    const enter = (node: number): void => {
      found[node] = ++visited;
      lowest[node] = visited;
      stack.push(node);
      trail.push(node);
    };
    const lower = (node: number, order = 0): void => {
      lowest[node] = Math.min(lowest[node] ?? 0, order);
    };
    const leave = (node: number): void => {
      trail.pop();
      const parent = trail.at(-1);
      if (parent !== undefined) lower(parent, lowest[node]);
      if (lowest[node] !== found[node]) return;
      // A node that reaches no earlier node is a root: its component is the stack from it upward.
      for (const member of stack.splice(stack.lastIndexOf(node))) component[member] = components;
      components++;
    };
    for (let start = 0; start < this.nodes; start++) {
      if (found[start] === 0) enter(start);
      for (let node = trail.at(-1); node !== undefined; node = trail.at(-1)) {
        const edge = this.#outgoing[node]?.[(next[node] as number)++];
        if (edge === undefined) leave(node);
        else if ((edge.kind & kinds) === 0) continue;
        else if (found[edge.to] === 0) enter(edge.to);
        else if (component[edge.to] === -1) lower(node, found[edge.to]);
      }
    }
    return component;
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
    for (let node = to; node !== from || path.length === 0;) {
      const edge = must(reachedBy.get(node), 'a node that was reached');
      path.push(edge);
      node = edge.from;
    }
    return path.reverse();
  }
}
