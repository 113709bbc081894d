/** themis shard compare: has the replicas compared, and names the keys that differ. */
import { storeOf } from '../../../api/database/index.ts';
import { untilAborted, usageError } from '../../../runtime/base/index.ts';
import type { ShardComparison } from '../../../store/contract/index.ts';
import { differenceText } from '../../../store/health/index.ts';
import type { Answer, CliContext } from '../common/command.ts';
import { encodeBytes } from '../common/encoding.ts';
import { exitCodes } from '../common/exit-codes.ts';
import { withStore } from '../common/with-store.ts';
import { renderTable } from '../text/table.ts';
import { compareAtNodes } from './read.ts';

export async function run(context: CliContext): Promise<Answer> {
  const [word] = context.words;
  if (word !== undefined && !/^\d{1,5}$/.test(word)) {
    throw usageError(`<shard> is a number from 0 on, not "${word}"`);
  }
  const shard = word === undefined ? null : Number(word);
  // The folder of a node supplies its address as `endpoints`.
  const isEmbedded = !context.settings.text('endpoints') && context.settings.text('dir') !== null;
  const shards = isEmbedded
    ? await withStore(context, async (db) =>
        untilAborted(context.signal, storeOf(db).compareReplicas?.(shard) ?? Promise.resolve([])),
      )
    : await compareAtNodes(context, shard);
  if (shards.length === 0) {
    throw usageError('this store has no replicas; themis doctor checks it');
  }
  const has = (result: string): boolean => shards.some((one) => one.result === result);
  const otherwise = has('incomplete') ? exitCodes.failure : exitCodes.ok;
  return {
    value: shards.map(forPrograms),
    text: renderTable(['>Shard', 'Result', 'Details'], shards.flatMap(rowsOf)),
    exitCode: has('different') ? exitCodes.unhealthy : otherwise,
  };
}

function forPrograms(shard: ShardComparison): object {
  const shown = (key: string) => encodeBytes(Buffer.from(key, 'hex'), 'utf8');
  const differences = shard.differences.map((one) => {
    return { ...one, first: shown(one.first), last: shown(one.last) };
  });
  return { ...shard, differences };
}

function rowsOf({ shard, result, unlistedKeys, ...found }: ShardComparison): string[][] {
  const [first = '', ...others] = [
    ...found.differences.map(differenceText),
    ...(unlistedKeys > 0 ? [`and ${unlistedKeys} more keys`] : []),
    ...found.uncompared.map(({ node, why }) => `node ${node} was not compared: ${why}`),
    ...found.rebuilt.map((node) => `the replica on node ${node} is rebuilt`),
  ];
  return [[`${shard}`, result, first], ...others.map((line) => ['', '', line])];
}
