/** themis cluster status: one sentence, then nodes and shards. themis shard list: shards only. */
import { replicasWantedIn } from '../../../protocols/metadata/index.ts';
import type {
  ClusterReport,
  GroupHealth,
  Health,
  NodeReport,
} from '../../../store/contract/index.ts';
import { judge } from '../../../store/health/index.ts';
import type { Answer, CliContext } from '../common/command.ts';
import { exitCodes } from '../common/exit-codes.ts';
import { readReport } from './read.ts';
import { clusterText, shardTable } from './text.ts';

export async function run(context: CliContext): Promise<Answer> {
  const { clusterId, report } = await readReport(context);
  const health = judge(report);
  const { verdict, sentence, mayFail, findings, activities, groups } = health;
  const nodes = nodesOf(report, health);
  const shards = shardsOf(health).map(({ group, nodes, slots }) => ({
    shard: group,
    nodes,
    slots,
  }));
  const layout = { replicas: replicasWantedIn(health), nodes, shards, groups };
  return {
    value: { verdict, sentence, mayFail, findings, activities, clusterId, ...layout },
    text: clusterText(health, context.terminal),
    exitCode: verdict === 'failed' ? exitCodes.unhealthy : exitCodes.ok,
  };
}

export async function listShards(context: CliContext): Promise<Answer> {
  const health = judge((await readReport(context)).report);
  const value = shardsOf(health).map(({ group, nodes, slots, leader, mayFail, behind }) => {
    return { shard: group, nodes, slots, leader, spare: mayFail, behind };
  });
  return { value, text: shardTable(health) };
}

function shardsOf({ groups }: Health): GroupHealth[] {
  return groups.filter(({ group }) => group !== 0);
}

/** Each node's record, its verdict, and its answer. */
function nodesOf(cluster: ClusterReport, health: Health): object[] {
  return cluster.nodes.map((reported, at) => {
    const { report, ...record } = reported;
    const why = report === null ? { why: reported.why } : {};
    return { ...record, ...health.nodes[at], ...why, answer: report && answerOf(report) };
  });
}

function answerOf({ version, groups, shards = [] }: NodeReport): object {
  const voting = groups.filter(({ role }) => role !== 'learner');
  const replicas = voting.map(({ group: shard, leader, applied }) => {
    const values = shards.find(({ shardId }) => shardId === `${shard}`);
    const largeValues = values && {
      degraded: values.documentsDegraded,
      lost: values.documentsUnrecoverable,
      redundancyLeft: values.redundancyLeft ?? 0,
    };
    return { shard, leader: leader ?? 0, applied, largeValues };
  });
  return { version, replicas };
}
