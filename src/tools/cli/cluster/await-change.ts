/** `--wait` of `shard split` and `shard move`: follows the nodes' reports until the work has ended. */
import type { ClusterChange } from '../../../protocols/metadata/index.ts';
import { isThemisError, ThemisError, untilAborted } from '../../../runtime/base/index.ts';
import { isOutage, keepAlivePause, keepProcessAlive } from '../../../runtime/io/index.ts';
import type { GroupHealth, Health } from '../../../store/contract/index.ts';
import { judge, named } from '../../../store/health/index.ts';
import type { Answer, CliContext } from '../common/command.ts';
import { exitCodes } from '../common/exit-codes.ts';
import { startLoggedProgress } from '../text/progress.ts';
import { readReport } from './read.ts';

type ShardChange = Extract<ClusterChange, { kind: 'split' | 'move' }>;

export const pollMs = 500;

/** Outlasts outages. Throws THEMIS_ABORTED at the signal, which does not stop the change. */
export async function awaitChange(context: CliContext, change: ShardChange): Promise<Answer> {
  const { nodes } = await follow(context, change).catch((error: unknown) => {
    if (!isThemisError(error)) throw error;
    const why = error.code === 'THEMIS_ABORTED' ? 'Interrupted.' : error.message;
    const message = `${why} The ${change.kind} goes on; see themis cluster status.`;
    throw new ThemisError(error.code, message);
  });
  if (change.kind === 'split') {
    const text = `Half of the keys of shard ${change.shard} have moved to a new shard.`;
    return { value: change, isLine: true, text };
  }
  const { shard, from, to } = change;
  const answer = { value: { ...change, nodes }, isLine: true };
  if (nodes.includes(to) && !nodes.includes(from)) {
    return { ...answer, text: `Shard ${shard} has moved from node ${from} to node ${to}.` };
  }
  const text = `Shard ${shard} is on ${named('node', nodes)}: the cluster has placed it anew. See themis cluster events.`;
  return { ...answer, text, exitCode: exitCodes.failure };
}

async function follow(context: CliContext, change: ShardChange): Promise<GroupHealth> {
  const { terminal, signal } = context;
  const { clock, timers } = context.environment;
  const label = change.kind === 'split' ? 'Splitting' : 'Moving';
  let sentence: string | undefined;
  const words = () => sentence ?? 'No node answers.';
  const progress = startLoggedProgress(terminal, { clock, timers }, label, words);
  try {
    for (let before: Health | null = null; ;) {
      const health = await healthUnlessDown(context);
      const group = health?.groups.find((one) => one.group === change.shard);
      if (group && health && before && hasEnded(change, health, before)) return group;
      const activity = health && activityOf(change, health);
      const ratio = activity?.total ? activity.done / activity.total : 0;
      sentence = (activity ?? health)?.sentence;
      progress.update(ratio);
      before = health;
      await untilAborted(signal, keepAlivePause({ timers, keepAlive: keepProcessAlive }, pollMs));
    }
  } finally {
    progress.end();
  }
}

async function healthUnlessDown(context: CliContext): Promise<Health | null> {
  try {
    return judge((await readReport(context)).report);
  } catch (error) {
    if (!isOutage(error, 'call')) throw error;
    return null;
  }
}

function activityOf({ kind, shard }: ShardChange, { activities }: Health) {
  return activities.find((one) => one.kind === kind && one.shard === shard);
}

/** `before` is the previous report: a new leader of the metadata shard has yet to read its work. */
function hasEnded(change: ShardChange, health: Health, before: Health): boolean {
  const { groups, activities } = health;
  const [metadata] = groups;
  if (!metadata?.isWritable || metadata.leader === null) return false;
  if (metadata.leader !== before.groups[0]?.leader || activityOf(change, health)) return false;
  if (change.kind === 'move') return groups.some((g) => g.group === change.shard && isPlaced(g));
  const isNextSplit = activities.some(({ kind }) => kind === 'split');
  return isNextSplit || groups.every(({ group, slots }) => group === 0 || slots > 0);
}

/** Whether the voters are the nodes that the directory names. */
function isPlaced({ leader, nodes, replicas }: GroupHealth): boolean {
  return leader !== null && replicas.every(({ node, isVoter }) => isVoter === nodes.includes(node));
}
