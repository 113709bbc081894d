/** themis cluster status: one sentence, then nodes and shards. themis shard list: shards only. */
import type { Answer, CommandContext } from '../common/command.js';
import { exitCodes } from '../common/exit-codes.js';
import { untilAborted } from '../common/with-store.js';
import { readCluster } from './read.js';
import { clusterText, shardTable } from './text.js';
import { stateOf, verdictOf } from './verdict.js';

export async function run(context: CommandContext): Promise<Answer> {
  const view = await untilAborted(context.signal, readCluster(context));
  const verdict = verdictOf(view);
  const exitCode = verdict.verdict === 'failed' ? exitCodes.unhealthy : exitCodes.ok;
  const text = clusterText(view, verdict, context.terminal);
  return { value: { ...verdict, ...view }, text, exitCode };
}

export async function listShards(context: CommandContext): Promise<Answer> {
  const view = await untilAborted(context.signal, readCluster(context));
  const shards = view.shards.map((shard) => ({ ...shard, ...stateOf(shard, view) }));
  return { value: shards, text: shardTable(view) };
}
