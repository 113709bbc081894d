/** themis cluster recover [folder...] */

import { planRecovery, type RecoveryPlan, recoverCluster } from '../../../cluster/member/index.ts';
import { nodeMachine } from '../../../cluster/replica/index.ts';
import { countText, escapedLine, plural, ThemisError } from '../../../runtime/base/index.ts';
import { acceptsConnections } from '../../../runtime/io/index.ts';
import { type Answer, absolute, type CliContext } from '../common/command.ts';
import { exitCodes } from '../common/exit-codes.ts';
import { storeFolder, throwIfAborted } from '../common/with-store.ts';
import { renderTable } from '../text/table.ts';

/** Connect timeout for probing a node that is declared lost, in milliseconds. */
const probeMs = 2_000;

export async function run(context: CliContext): Promise<Answer> {
  const { settings, terminal, signal, isJson } = context;
  const folders = foldersOf(context);
  const machine = nodeMachine(undefined);
  const plan = await planRecovery(machine, folders, signal);
  if (!settings.isOn('ignoreRunning')) await refuseRunning(plan, context);
  if (!isJson) await terminal.write(planText(plan));
  if (!settings.isOn('yes')) {
    const text = 'Nothing was changed. To go on without those nodes, repeat this with --yes.';
    return { value: { ...plan, isRecovered: false }, text, exitCode: exitCodes.failure };
  }
  throwIfAborted(signal);
  await recoverCluster(machine, folders);
  const next = `Start ${nodesText(plan.survivors)} as before, then add nodes with empty folders.`;
  const text = `${terminal.style.good('recovered')} ${next}`;
  return { value: { ...plan, isRecovered: true }, text };
}

function foldersOf(context: CliContext): string[] {
  const { words, settings } = context;
  const named = words.map((word) => absolute(context, word));
  const hasDir = named.length === 0 || settings.source('dir') === 'flag';
  return hasDir ? [storeFolder(context), ...named] : named;
}

/** Nodes that still run may have their own majority, and would diverge from the survivors. */
async function refuseRunning(
  { givenUp }: RecoveryPlan,
  { environment }: CliContext,
): Promise<void> {
  const probes = givenUp.map(({ address }) => {
    return acceptsConnections(address, environment.timers, probeMs);
  });
  const answers = await Promise.all(probes);
  const running = givenUp.filter((_, at) => answers[at]);
  if (running.length === 0) return;
  const names = running.map(({ node, address }) => `node ${node} (${address})`).join(', ');
  const message =
    `The address of ${names} accepts connections; nothing was changed. If the node runs, stop it ` +
    'and name its folder, too. If something else listens there, give --ignore-running.';
  throw new ThemisError('LEVEL_LOCKED', message);
}

function nodesText(nodes: readonly number[]): string {
  return `${nodes.length === 1 ? 'node' : 'nodes'} ${nodes.join(', ')}`;
}

function planText(plan: RecoveryPlan): string {
  const { clusterId, survivors, givenUp, shards, entries, lostValues, lostKeys } = plan;
  const others = givenUp.map(({ node, address }) => `node ${node} (${address})`).join(', ');
  const table = renderTable(
    ['SHARD', 'FROM NODE', 'LAST ENTRY', 'LATER WRITES'],
    shards.map(({ shard, node, lastIndex, mayLoseWrites }) => [
      shard === 0 ? 'metadata' : `${shard}`,
      `${node}`,
      countText(lastIndex),
      mayLoseWrites ? 'lost, if there were any' : 'none: a majority is left',
    ]),
  );
  const keys = lostKeys.map((key) => `    ${escapedLine(key)}\n`).join('');
  const more = lostValues > lostKeys.length ? '    ...\n' : '';
  const large = `- ${plural(lostValues, 'large value', 'large values')} with too few fragments:\n`;
  return [
    `A new cluster succeeds ${clusterId}, with ${nodesText(survivors)} and ${plural(entries, 'entry', 'entries')}.\n`,
    others === '' ? '' : `Left out: ${escapedLine(others)}.\n`,
    `\n${table}\nMay be lost:\n`,
    '- acknowledged writes that only the other nodes stored: the last ones, or all since a\n',
    '  survivor was stopped or cut off\n',
    '- parts of transactions over several shards among those writes\n',
    lostValues === 0 ? '' : `${large}${keys}${more}`,
    '\n',
  ].join('');
}
