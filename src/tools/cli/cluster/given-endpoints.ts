/** Finds the cluster behind a command's endpoints, and checks that they all belong to it. */

import { noAnswer, requireOneCluster } from '../../../api/client/index.ts';
import { clusterAt, type KnownCluster, type RpcClient } from '../../../network/rpc/index.ts';
import { isThemisError, must, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { runTimers, within } from '../../../runtime/io/index.ts';
import { absolute, type CliContext } from '../common/command.ts';
import { membershipIn, settingsPath } from '../node/last-settings.ts';

interface EndpointAnswer {
  readonly address: string;
  readonly cluster: KnownCluster;
}

/**
 * Asks all endpoints, and waits briefly for the others once one has answered. Resolves with the
 * view of the first in the list that did. Throws as `noAnswer`, and THEMIS_CLUSTER_FOREIGN.
 */
export async function findCluster(
  context: CliContext,
  client: RpcClient,
  endpoints: readonly string[],
): Promise<KnownCluster> {
  const views = new Map<string, KnownCluster>();
  const asked = endpoints.map(async (address) => {
    views.set(address, await clusterAt(client, address, endpoints.length === 1));
  });
  await Promise.any(asked).catch(({ errors }: AggregateError) => {
    const denial = errors.find((one) => isThemisError(one, 'THEMIS_PERMISSION_DENIED'));
    throw denial ?? noAnswer(new Map(endpoints.map((address, at) => [address, errors[at]])));
  });
  const timers = runTimers(context.environment.timers);
  await within(timers, limits.metadataCallMs + client.slackMs, Promise.allSettled(asked));
  const answers = endpoints.flatMap((address) => {
    const cluster = views.get(address);
    return cluster === undefined ? [] : { address, cluster };
  });
  requireOneCluster(new Map(answers.map(({ address, cluster }) => [address, cluster.clusterId])));
  const first = must(answers[0], 'an endpoint has answered');
  requireOfFolder(context, first);
  // The only node that answers may have the address of a member whose whole cluster is down.
  const listed = first.cluster.nodes.map(({ address }) => address);
  const unknown = endpoints.filter((one) => !views.has(one) && !listed.includes(one));
  if (unknown.length > 0 && listed.length < endpoints.length) {
    const doubt = `the cluster of ${first.address} has no such node: it may be another cluster`;
    context.terminal.note(`note: ${unknown.join(', ')} did not answer, and ${doubt}\n`);
  }
  return first.cluster;
}

/** Checks the address saved in the folder of `--dir`: another node may be using it by now. */
function requireOfFolder(context: CliContext, { address, cluster }: EndpointAnswer): void {
  const { settings, environment } = context;
  const folder = absolute(context, settings.text('dir') ?? '');
  if (settings.place('endpoints') !== settingsPath(folder)) return;
  const own = membershipIn(environment.fileSystem, folder)?.clusterId;
  if (own === undefined || own === cluster.clusterId) return;
  const message =
    `${address} belongs to cluster ${cluster.clusterId}, and the node in ${folder} to ${own}. ` +
    'Stop the node that has taken its address, or name other nodes in --endpoints.';
  throw new ThemisError('THEMIS_CLUSTER_FOREIGN', message);
}
