/** Queries the status of a cluster's nodes, as their client. */
import {
  type ClusterAccess,
  isSourceOfNodes,
  noAnswer,
  type ReachedCluster,
  reachCluster,
} from '../../../api/client/index.ts';
import { addressesAt } from '../../../network/discovery/index.ts';
import {
  type ErrorCode,
  hostPortOf,
  isLoopback,
  isThemisError,
  must,
  type ThemisError,
  untilAborted,
  usageError,
} from '../../../runtime/base/index.ts';
import { backgroundFilesOver } from '../../../runtime/io/index.ts';
import type { ClusterReport, ShardComparison } from '../../../store/contract/index.ts';
import { certificatesOf } from '../common/certificates-of.ts';
import type { CliContext } from '../common/command.ts';
import { findCluster } from './given-endpoints.ts';

/** Throws as `noAnswer` when none of the endpoints answers. */
export async function withCluster<T>(
  context: CliContext,
  use: (reached: ReachedCluster) => Promise<T>,
): Promise<T> {
  const { clock, timers, fileSystem } = context.environment;
  const endpoints = await addressesOf(context);
  const reached = await reachCluster(endpoints, {
    clock,
    timers,
    files: backgroundFilesOver(fileSystem),
    certificates: certificatesOf(context),
    describe: (client) => findCluster(context, client, endpoints),
  });
  return use(reached).finally(reached.close);
}

/** Needs one node that answers, and no majority. */
export function withObserver<T>(
  context: CliContext,
  use: (access: ClusterAccess, reached: ReachedCluster) => Promise<T>,
): Promise<T> {
  const observed = withCluster(context, (reached) => use(reached.access, reached));
  return untilAborted(context.signal, observed);
}

export function readReport(
  context: CliContext,
): Promise<{ clusterId: string; report: ClusterReport }> {
  return withObserver(context, async (observer, { cluster }) => {
    return { clusterId: cluster.clusterId, report: await observer.report() };
  });
}

/** Any node asks the leaders. A comparison is safe to repeat at the next node. */
export function compareAtNodes(
  context: CliContext,
  shard: number | null,
): Promise<ShardComparison[]> {
  return withObserver(context, (access, { cluster }) => {
    const nodes = access.nodes('direct');
    const addresses = cluster.nodes.map(({ address }) => address);
    const ask = (address: string) =>
      must(nodes[addresses.indexOf(address)], 'it is listed').compareReplicas(shard);
    return firstAnswer(addresses, ask, () => false);
  });
}

/** Errors that are not retried: every node would return them, or a retry is unsafe. */
const finalCodes: ReadonlySet<ErrorCode> = new Set([
  'THEMIS_ABORTED',
  'THEMIS_CONFIG_INVALID',
  'THEMIS_FENCE_REFUSED',
  'THEMIS_OUTCOME_UNKNOWN',
  'THEMIS_PERMISSION_DENIED',
]);

/** If no node answers, throws the first error that `explains` accepts, or else lists all. */
export async function firstAnswer<T>(
  endpoints: readonly string[],
  question: (address: string) => Promise<T>,
  explains: (error: ThemisError) => boolean,
): Promise<T> {
  const failures = new Map<string, unknown>();
  let reason: ThemisError | null = null;
  for (const address of endpoints) {
    try {
      return await question(address);
    } catch (error) {
      if (isThemisError(error) && finalCodes.has(error.code)) throw error;
      if (isThemisError(error) && explains(error)) reason ??= error;
      failures.set(address, error);
    }
  }
  throw reason ?? noAnswer(failures);
}

async function addressesOf({ settings, environment }: CliContext): Promise<string[]> {
  const text = settings.text('endpoints') ?? '';
  const endpoints = isSourceOfNodes(text)
    ? await addressesAt([text], backgroundFilesOver(environment.fileSystem), environment.timers)
    : settings.list('endpoints');
  if (endpoints.length === 0) {
    const message = '--endpoints is needed; or name the folder of a node on this machine by --dir';
    throw usageError(message);
  }
  for (const endpoint of endpoints) {
    const address = hostPortOf(endpoint);
    const isAllowed = address !== null && (!settings.isOn('insecure') || isLoopback(address.host));
    if (isAllowed) continue;
    const problem = address === null ? 'is no host:port' : 'needs --certs: it is another machine';
    throw usageError(`${JSON.stringify(endpoint)} in --endpoints ${problem}`);
  }
  return endpoints;
}
