/** The check `replicas`: `themis shard compare` must find all replicas of every shard equal. */
import { messageOf, type Probe } from '../../runtime/base/index.ts';
import type { ReplicaDifference, ShardComparison } from '../../store/contract/index.ts';
import { type ChaosCheck, checkOf, inconclusive } from './report/run-report.ts';
import type { Site } from './rig/site.ts';

type PrintedDifference = Omit<ReplicaDifference, 'first' | 'last'> & {
  readonly first: { readonly text: string };
};

/** A shard in the JSON of the command. */
export interface PrintedComparison extends Omit<ShardComparison, 'differences'> {
  readonly differences: readonly PrintedDifference[];
}

const divergence: Probe = 'themis_state_divergences_total';

/** `reach` has the flags that connect a command to the nodes. */
export async function compareAllReplicas(
  site: Site,
  reach: readonly string[],
  attemptsMax: number,
) {
  site.deps.note('comparing the replicas');
  // Nodes rebuild a replica that they find different, which would hide it from this comparison.
  const rebuilds = site.hits.filter((hit) => hit === divergence).length;
  const compare = () =>
    site
      .answer<PrintedComparison[]>('shard', 'compare', ...reach)
      .then((shards) => judgeComparisons(shards, rebuilds))
      .catch((error: unknown) => inconclusive('replicas', messageOf(error)));
  let check = await compare();
  for (let attempt = 1; attempt < attemptsMax && check.verdict === 'inconclusive'; attempt++) {
    check = await compare();
  }
  return check;
}

export function judgeComparisons(
  shards: readonly PrintedComparison[],
  rebuilds: number,
): ChaosCheck {
  const violations = shards.flatMap(({ shard, differences }) =>
    differences.map(({ first, keys, nodes, cause }) => {
      const range = `${keys} keys from ${JSON.stringify(first.text)}`;
      return `shard ${shard}: ${range} differ on node ${nodes.join(', ')} (${cause})`;
    }),
  );
  if (rebuilds > 0) violations.push(`${rebuilds} replicas differed during the run`);
  const gaps = shards.flatMap(({ shard, uncompared }) =>
    uncompared.map(({ node, why }) => `shard ${shard} was not compared on node ${node}: ${why}`),
  );
  if (violations.length === 0 && gaps.length > 0) return inconclusive('replicas', gaps.join('\n'));
  const found = shards.filter(({ result }) => result === 'equal').length;
  const equal = { what: 'shards with equal replicas', found, needed: shards.length, tries: null };
  return checkOf('replicas', violations, [equal]);
}
