/** The commands that change nodes, shards or replicas. The nodes carry them out. */
import { isThemisError, ThemisError, usageError } from '../../../runtime/base/index.ts';
import { judge } from '../../../store/health/index.ts';
import type { Answer, CliContext } from '../common/command.ts';
import { awaitChange } from './await-change.ts';
import { changeCluster, drainNode, fenceNode } from './change-requests.ts';
import { readReport } from './read.ts';

export async function run(context: CliContext): Promise<Answer> {
  const { command, words } = context;
  const [first = 0, from = 0, to = 0] = words.map((word, i) => {
    const number = /^\d{1,5}$/.test(word) ? Number(word) : 0;
    if (number > 0) return number;
    const name = command.arguments[i]?.name;
    throw usageError(`<${name}> is a number from 1 on, not "${word}"`);
  });
  if (command.path.at(-1) === 'fence') return fence(context, first);
  if (command.path.at(-1) === 'drain') return drain(context, first);
  const change = {
    leave: { kind: 'remove', node: first },
    stay: { kind: 'keep', node: first },
    replicas: { kind: 'replicas', replicas: first },
    move: { kind: 'move', shard: first, from, to },
    split: { kind: 'split', shard: first },
  } as const;
  const verb = command.path.at(-1) as keyof typeof change;
  const wanted = change[verb];
  await changeCluster(context, wanted);
  const isOfShard = wanted.kind === 'split' || wanted.kind === 'move';
  if (isOfShard && context.settings.isOn('wait')) return awaitChange(context, wanted);
  const text = {
    leave: `Node ${first} hands its replicas over; stop it when it is not listed any more.`,
    stay: `Node ${first} stays.`,
    replicas: `Each shard gets ${first} replicas, as far as there are nodes.`,
    move: `Shard ${first} moves from node ${from} to node ${to}.`,
    split: `Half of the keys of shard ${first} move to a new shard.`,
  }[verb];
  const warning = verb === 'split' ? await splitWarning(context) : '';
  return { value: wanted, isLine: true, text: `${text}${warning} See themis cluster status.` };
}

/** A warning if the cluster has failed: the directory accepts a split that cannot run yet. */
async function splitWarning(context: CliContext): Promise<string> {
  try {
    const { verdict, sentence } = judge((await readReport(context)).report);
    return verdict === 'failed' ? ` That may have to wait: ${sentence}` : '';
  } catch (error) {
    // The split has begun, so do not fail: the operator would split again.
    if (!isThemisError(error)) throw error;
    return '';
  }
}

export async function drain(context: CliContext, node: number): Promise<Answer> {
  await drainNode(context, node);
  const { report } = await readReport(context).catch((error: unknown) => {
    if (!isThemisError(error, 'THEMIS_ABORTED')) throw error;
    throw new ThemisError(error.code, `Interrupted after node ${node} was drained.`);
  });
  const { nodes, groups } = judge(report);
  const whyNotStop = nodes.find((one) => one.node === node)?.whyNotStop ?? null;
  const state = groups.some(({ leader }) => leader === node)
    ? `Node ${node} still leads, because no other node could take over.`
    : `Node ${node} leads nothing any more.`;
  const advice = whyNotStop === null ? 'It may be stopped.' : `Do not stop it yet. ${whyNotStop}`;
  return { value: { kind: 'drain', node, whyNotStop }, isLine: true, text: `${state} ${advice}` };
}

async function fence(context: CliContext, node: number): Promise<Answer> {
  const isDryRun = context.settings.isOn('dryRun');
  const incarnation = await fenceNode(context, node, isDryRun);
  const text = isDryRun
    ? `Node ${node} can be fenced: the others have a majority and all data. Nothing was changed.`
    : `Incarnation ${incarnation} of node ${node} is fenced. See themis cluster status.`;
  return { value: { kind: 'fence', node, incarnation, isDryRun }, isLine: true, text };
}
