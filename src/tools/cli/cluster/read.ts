/** Queries the status of a cluster's nodes, as their client. */

import {
  type ClusterAccess,
  isSourceOfNodes,
  noAnswer,
  type ReachedCluster,
  reachCluster,
} from '../../../api/client/index.js';
import { addressesAt } from '../../../network/discovery/index.js';
import { Deadline } from '../../../network/resilience/index.js';
import { MetadataClient, type RpcChannel, statusOf } from '../../../network/rpc/index.js';
import { lacksComparisons } from '../../../network/session/index.js';
import type { ClusterChange, NodeRecord } from '../../../protocols/metadata/index.js';
import {
  type ErrorCode,
  errorCodes,
  hostPortOf,
  invalid,
  isLoopback,
  isThemisError,
  must,
  ThemisError,
  untilAborted,
  usageError,
} from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';
import { backgroundFilesOver, pause } from '../../../runtime/io/index.js';
import type {
  ClusterReport,
  ReportedNode,
  ShardComparison,
} from '../../../store/contract/index.js';
import { judge } from '../../../store/health/index.js';
import { certificatesOf } from '../common/certificates-of.js';
import type { CommandContext } from '../common/command.js';
import { endpointsOf, throwIfAborted } from '../common/with-store.js';
import { ChangeRequests } from './change-requests.js';
import { callNode, unlistedOf, withDirectChannels } from './direct-channels.js';
import { findCluster } from './given-endpoints.js';

/** Throws as `noAnswer` when none of the endpoints answers. */
async function withCluster<T>(
  context: CommandContext,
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

/**
 * For commands that replace data: a client would use whichever cluster answers first. Endpoints
 * that do not answer are left to the client, which waits for them.
 */
export async function refuseSeveralClusters(context: CommandContext): Promise<void> {
  if (!endpointsOf(context)?.includes(',')) return;
  const found = withCluster(context, async () => undefined);
  await untilAborted(context.signal, found).catch((error: unknown) => {
    if (!isThemisError(error) || error.code === 'THEMIS_CLUSTER_FOREIGN') throw error;
  });
}

/** Needs one node that answers, and no majority. */
export function withObserver<T>(
  context: CommandContext,
  use: (access: ClusterAccess, reached: ReachedCluster) => Promise<T>,
): Promise<T> {
  const observed = withCluster(context, (reached) => use(reached.access, reached));
  return untilAborted(context.signal, observed);
}

export function readReport(
  context: CommandContext,
): Promise<{ clusterId: string; report: ClusterReport }> {
  return withObserver(context, async (observer, { cluster, client }) => {
    const report = await observer.report();
    const nodes = report.nodes.map((node) => withVersion(node, client.shared(node.address)));
    return { clusterId: cluster.clusterId, report: { ...report, nodes: await Promise.all(nodes) } };
  });
}

/** Any node of this release asks the leaders. A comparison is safe to repeat at the next node. */
export function compareAtNodes(
  context: CommandContext,
  shard: number | null,
): Promise<ShardComparison[]> {
  return withObserver(context, (access, { cluster }) => {
    const nodes = access.nodes('direct');
    const addresses = cluster.nodes.map(({ address }) => address);
    const ask = (address: string) =>
      must(nodes[addresses.indexOf(address)], 'it is listed').compareReplicas(shard);
    return firstAnswer(addresses, ask, lacksComparisons).catch((error: ThemisError) => {
      const message = 'No node that answers can compare replicas; upgrade the nodes.';
      throw lacksComparisons(error) ? new ThemisError(error.code, message) : error;
    });
  });
}

/** Asks the node for its version, which reports of 0.1.0b lack. The call is never relayed. */
async function withVersion(node: ReportedNode, channel: RpcChannel): Promise<ReportedNode> {
  if (node.report === null || node.report.version !== undefined) return node;
  try {
    return { ...node, report: { ...node.report, version: (await statusOf(channel)).version } };
  } catch (error) {
    if (!isThemisError(error)) throw error;
    return node;
  }
}

/**
 * Tries the nodes in turn, since only the leader of the metadata shard accepts changes. Retries
 * while there is no leader, as after a restart.
 */
export function changeCluster(context: CommandContext, change: ClusterChange): Promise<void> {
  return withChange(context, (reached, requests) => changeAt(context, reached, change, requests));
}

function withChange<T>(
  context: CommandContext,
  use: (reached: ReachedCluster, requests: ChangeRequests) => Promise<T>,
): Promise<T> {
  const requests = new ChangeRequests(context.signal);
  return requests.during(withCluster(context, (reached) => use(reached, requests)));
}

function recordOf({ cluster }: ReachedCluster, node: number): NodeRecord {
  const record = cluster.nodes.find((one) => one.node === node);
  if (record === undefined) throw invalid(`The cluster has no node ${node}.`);
  return record;
}

/** Returns the incarnation that has ended. */
export function fenceNode(
  context: CommandContext,
  node: number,
  isDryRun: boolean,
): Promise<number> {
  return withChange(context, async (reached, requests) => {
    const record = recordOf(reached, node);
    const incarnation = record.incarnation - (record.isFenced ? 1 : 0);
    // The node itself is asked last: it may hang.
    const nodes = [...reached.cluster.nodes.filter((one) => one !== record), record];
    const cluster = { ...reached.cluster, nodes };
    const change = { kind: 'fence', node, incarnation, isDryRun } as const;
    await changeAt(context, { ...reached, cluster }, change, requests);
    return incarnation;
  });
}

async function changeAt(
  { environment: { clock, timers }, signal }: CommandContext,
  reached: ReachedCluster,
  change: ClusterChange,
  requests: ChangeRequests,
): Promise<void> {
  const { nodes } = reached.cluster;
  const addresses = nodes.map(({ address }) => address);
  const deadline = new Deadline(clock, limits.leaderWaitMs);
  for (;;) {
    throwIfAborted(signal);
    try {
      return await withDirectChannels(reached, nodes, (channelTo) => {
        const ask = async (address: string) =>
          changeOnce(await channelTo(address), change, requests);
        return firstAnswer(addresses, ask, isRefusal);
      });
    } catch (error) {
      // The next leader may be a node that accepts the certificate.
      const isRefused = isThemisError(error, 'THEMIS_UNAUTHENTICATED');
      if (!isRefused && !isThemisError(error, 'THEMIS_UNAVAILABLE')) throw error;
      await checkLeaderReached(reached);
      if (deadline.isPassed) throw error;
    }
    await pause(timers, limits.clientRefreshMs);
  }
}

/** Throws if the metadata shard has a leader that only a relay reaches: waiting would not help. */
async function checkLeaderReached(reached: ReachedCluster): Promise<void> {
  if (unlistedOf(reached).length === 0) return;
  const { groups } = judge(await reached.access.report());
  const leader = groups.find(({ group }) => group === 0)?.leader;
  const record = reached.cluster.nodes.find(({ node }) => node === leader);
  if (record === undefined) return;
  await callNode(reached, record, async () => undefined).catch((error: unknown) => {
    if (!isThemisError(error, 'THEMIS_UNAVAILABLE')) throw error;
    const message = `Nothing was changed: only node ${leader}, which leads the metadata shard, accepts changes.`;
    throw new ThemisError(error.code, `${message} ${error.message}`, error);
  });
}

/**
 * Throws THEMIS_OUTCOME_UNKNOWN if the change may have started: a retry could split a shard twice.
 */
async function changeOnce(
  channel: RpcChannel,
  change: ClusterChange,
  requests: ChangeRequests,
): Promise<void> {
  const request = () => new MetadataClient(channel).change(change);
  try {
    await (change.kind === 'fence' && change.isDryRun ? request() : requests.send(request));
  } catch (error) {
    if (!isThemisError(error) || errorCodes[error.code].outcome !== 'unknown') throw error;
    // A fence names its incarnation, and the replicas their number, so both are safe to repeat.
    const isRepeatable = change.kind === 'fence' || change.kind === 'replicas';
    if (isRepeatable) throw new ThemisError('THEMIS_UNAVAILABLE', error.message, error);
    const message = `${error.message} The change may be under way; see themis shard list and themis cluster status before you repeat it.`;
    throw new ThemisError('THEMIS_OUTCOME_UNKNOWN', message, error);
  }
}

/** True if the node itself refused; connection errors have a cause or are marked as not sent. */
function isRefusal({ code, cause, hints }: ThemisError): boolean {
  return code === 'THEMIS_UNAVAILABLE' && cause === undefined && hints.wasSent !== false;
}

/** The node answers when it has transferred all its leaderships. */
export function drainNode(context: CommandContext, node: number): Promise<void> {
  return withChange(context, async (reached, requests) => {
    const record = recordOf(reached, node);
    await callNode(reached, record, (channel) => {
      return requests.send(() => new MetadataClient(channel).drain());
    });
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
async function firstAnswer<T>(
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

async function addressesOf({ settings, environment }: CommandContext): Promise<string[]> {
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
