/**
 * Finds dependency cycles, and reports the worst in each knot (strongly connected component). One
 * pass finds the knots and only they are searched, so a history without cycles is cheap.
 */
import { must } from '../../../runtime/base/index.ts';
import type { Anomaly, CycleName } from './anomaly.ts';
import { edgeKinds } from './dependencies.ts';
import { type Edge, Graph } from './graph.ts';
import { describeTransaction, type RecordedTransaction } from './transactions.ts';

const { ww, wr, rw, process, realtime } = edgeKinds;
const allKinds = ww | wr | rw | process | realtime;

interface CyclePattern {
  readonly name: CycleName;
  /** Edge kinds that the cycle may use, besides process and real-time order. */
  readonly along: number;
  /** The cycle must contain an edge of this kind. */
  readonly through: number;
  /** No two `rw` edges are adjacent; such a cycle violates snapshot isolation too. */
  readonly isApart?: boolean;
}

/** The worst first. */
const patterns: readonly CyclePattern[] = [
  { name: 'G0', along: ww, through: ww },
  { name: 'G1c', along: ww | wr, through: wr },
  { name: 'G-single', along: ww | wr, through: rw },
  { name: 'G-nonadjacent', along: ww | wr | rw, through: rw, isApart: true },
  { name: 'G2', along: ww | wr | rw, through: rw },
];

const orders = [
  { suffix: '', kinds: 0 },
  { suffix: '-process', kinds: process },
  { suffix: '-realtime', kinds: process | realtime },
] as const;

/** Maximum edges of a large knot from which a cycle is searched. */
const triesMax = 100;

export function findCycles(graph: Graph, transactions: readonly RecordedTransaction[]): Anomaly[] {
  return knotsOf(graph).map((knot) => {
    for (const { name, ...pattern } of patterns) {
      for (const { suffix, kinds } of orders) {
        const cycle = findCycle(knot.graph, pattern, kinds);
        if (cycle === null) continue;
        const nodes = cycle.map(({ from }) => must(knot.nodes[from], 'a node of the knot'));
        const text = describeCycle(cycle, nodes, transactions);
        return { name: `${name}${suffix}`, text: `${name}${suffix}\n${text}` };
      }
    }
    throw new RangeError('a knot has a cycle');
  });
}

interface Knot {
  readonly graph: Graph;
  /** The ids of its nodes in the outer graph. */
  readonly nodes: readonly number[];
}

function knotsOf(graph: Graph): Knot[] {
  const component = graph.components(allKinds);
  const inner = graph.edges.filter(({ from, to }) => component[from] === component[to]);
  return [...Map.groupBy(inner, ({ from }) => component[from]).values()].map((edges) => {
    const nodes = [...new Set(edges.flatMap(({ from, to }) => [from, to]))];
    const places = new Map(nodes.map((node, at) => [node, at]));
    const placeOf = (node: number): number => must(places.get(node), 'a node of the knot');
    const own = new Graph(nodes.length);
    for (const { from, to, kind, key } of edges) own.add(placeOf(from), placeOf(to), kind, key);
    return { graph: own, nodes };
  });
}

function findCycle(
  graph: Graph,
  { along, through, isApart = false }: Omit<CyclePattern, 'name'>,
  order: number,
): readonly Edge[] | null {
  if (isApart) return findCycleApart(graph, order);
  const component = graph.components(along | through | order);
  const starts = graph.edges.filter(
    ({ from, to, kind }) => kind === through && component[from] === component[to],
  );
  for (const start of starts.slice(0, triesMax)) {
    const back = graph.path(start.to, start.from, along | order);
    if (back !== null) return [start, ...back];
  }
  return null;
}

/**
 * Duplicates every node: an `rw` edge leads to the duplicate, which has no outgoing `rw` edges.
 * Cycles of that graph are exactly the cycles without two consecutive `rw` edges.
 */
function findCycleApart(graph: Graph, order: number): readonly Edge[] | null {
  const { nodes } = graph;
  const doubled = new Graph(2 * nodes);
  for (const { from, to, kind, key } of graph.edges) {
    if (kind === rw) {
      doubled.add(from, nodes + to, kind, key);
    } else if ((kind & (ww | wr | order)) !== 0) {
      doubled.add(from, to, kind, key);
      doubled.add(nodes + from, to, kind, key);
    }
  }
  const cycle = findCycle(doubled, { along: allKinds, through: rw }, 0);
  return cycle?.map((edge) => ({ ...edge, from: edge.from % nodes, to: edge.to % nodes })) ?? null;
}

const reasons = new Map<number, (key: string) => string>([
  [ww, (key) => `wrote ${key} before`],
  [wr, (key) => `wrote what was read of ${key} by`],
  [rw, (key) => `read ${key} as it was before`],
]);

/** Each transaction with the reason why it came before the next one, back to the first. */
function describeCycle(
  cycle: readonly Edge[],
  nodes: readonly number[],
  transactions: readonly RecordedTransaction[],
): string {
  const first = nodes.findIndex((node) => node < transactions.length);
  const lines = nodes.flatMap((_, offset) => {
    const at = (first + offset) % nodes.length;
    const transaction = transactions[nodes[at] ?? -1];
    // A real-time node: the edge into it has already described the ordering.
    if (transaction === undefined) return [];
    const { kind, key } = must(cycle[at], 'an edge');
    const reason = reasons.get(kind)?.(key) ?? 'ended before';
    return [`  ${describeTransaction(transaction)}`, `    ${reason}`];
  });
  return [...lines, '  the first one'].join('\n');
}
