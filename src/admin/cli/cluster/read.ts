/** Queries the status of a cluster's nodes, as their client. */

import {
  type ErrorCode,
  errorCodes,
  hostPortOf,
  isLoopback,
  isThemisError,
  messageOf,
  ThemisError,
  untilAborted,
} from '../../../base/index.js';
import { ClusterObserver, isSourceOfNodes } from '../../../client/index.js';
import { limits } from '../../../config/index.js';
import { addressesAt } from '../../../discovery/index.js';
import { backgroundFilesOver, pause } from '../../../io/index.js';
import type { ClusterChange } from '../../../metadata/index.js';
import { Deadline } from '../../../resilience/index.js';
import {
  clusterAt,
  type KnownCluster,
  MetadataClient,
  type RpcChannel,
  RpcClient,
  statusOf,
} from '../../../rpc/index.js';
import { CertificateFolder } from '../../../security/index.js';
import type { ClusterReport, ReportedNode } from '../../../shard/index.js';
import { certificatesOf } from '../common/certificates-of.js';
import type { CommandContext } from '../common/command.js';

interface ReachedCluster {
  readonly cluster: KnownCluster;
  readonly channelTo: (address: string) => RpcChannel;
}

/** Throws THEMIS_UNAVAILABLE when none of the endpoints answers. */
async function withCluster<T>(
  context: CommandContext,
  use: (reached: ReachedCluster) => Promise<T>,
): Promise<T> {
  const endpoints = await endpointsOf(context);
  const certificates = await openCertificates(context);
  const client = new RpcClient({ certificates, timers: context.environment.timers });
  const channelTo = (address: string): RpcChannel => client.shared(address);
  try {
    const cluster = await firstAnswer(endpoints, (address) => {
      return clusterAt(client, address, endpoints.length === 1);
    });
    return await use({ cluster, channelTo });
  } finally {
    client.close();
    certificates?.close();
  }
}

/** Needs one node that answers, and no majority. */
export function withObserver<T>(
  context: CommandContext,
  use: (observer: ClusterObserver, reached: ReachedCluster) => Promise<T>,
): Promise<T> {
  const observed = withCluster(context, async ({ cluster, channelTo }) => {
    const openSession = (address: string) => channelTo(address).openSession();
    const observer = new ClusterObserver(context.environment.timers, openSession);
    return use(observer, { cluster, channelTo }).finally(() => observer.close());
  });
  return untilAborted(context.signal, observed);
}

export function readReport(
  context: CommandContext,
): Promise<{ clusterId: string; report: ClusterReport }> {
  return withObserver(context, async (observer, { cluster, channelTo }) => {
    const report = await observer.report(cluster);
    const nodes = report.nodes.map((node) => withVersion(node, channelTo(node.address)));
    return { clusterId: cluster.clusterId, report: { ...report, nodes: await Promise.all(nodes) } };
  });
}

/** The reports of version 0.1 do not name it. */
async function withVersion(node: ReportedNode, channel: RpcChannel): Promise<ReportedNode> {
  if (node.report === null || node.report.version !== undefined) return node;
  try {
    return { ...node, report: { ...node.report, version: (await statusOf(channel)).version } };
  } catch (error) {
    return { ...node, report: null, why: messageOf(error) };
  }
}

/**
 * Tries the nodes in turn, since only the leader of the metadata shard accepts changes. Retries
 * while there is no leader, as after a restart.
 */
export function changeCluster(context: CommandContext, change: ClusterChange): Promise<void> {
  return withCluster(context, (reached) => changeAt(context, reached, change));
}

/** Returns the incarnation that has ended. */
export function fenceNode(
  context: CommandContext,
  node: number,
  isDryRun: boolean,
): Promise<number> {
  return withCluster(context, async (reached) => {
    const record = reached.cluster.nodes.find((one) => one.node === node);
    if (record === undefined) {
      throw new ThemisError('THEMIS_CONFIG_INVALID', `The cluster has no node ${node}.`);
    }
    const incarnation = record.incarnation - (record.isFenced ? 1 : 0);
    // The node itself is asked last: it may hang.
    const nodes = [...reached.cluster.nodes.filter((one) => one !== record), record];
    const cluster = { ...reached.cluster, nodes };
    await changeAt(
      context,
      { ...reached, cluster },
      { kind: 'fence', node, incarnation, isDryRun },
    );
    return incarnation;
  });
}

async function changeAt(
  { environment: { clock, timers } }: CommandContext,
  { cluster, channelTo }: ReachedCluster,
  change: ClusterChange,
): Promise<void> {
  const addresses = cluster.nodes.map(({ address }) => address);
  const deadline = Deadline.after(clock, limits.leaderWaitMs);
  for (;;) {
    try {
      const ask = (address: string) => changeOnce(channelTo(address), change);
      return await firstAnswer(addresses, ask, isRefusal);
    } catch (error) {
      if (!isThemisError(error, 'THEMIS_UNAVAILABLE') || deadline.isPassed) throw error;
    }
    await pause(timers, limits.clientRefreshMs);
  }
}

/**
 * Throws THEMIS_OUTCOME_UNKNOWN if the change may have started: a retry could split a shard twice.
 */
async function changeOnce(channel: RpcChannel, change: ClusterChange): Promise<void> {
  try {
    await new MetadataClient(channel).change(change);
  } catch (error) {
    if (!isThemisError(error) || errorCodes[error.code].outcome !== 'unknown') throw error;
    // A fence names its incarnation, so it is safe to repeat.
    if (change.kind === 'fence') throw new ThemisError('THEMIS_UNAVAILABLE', error.message, error);
    const message = `${error.message} The change may be under way; see themis shard list and themis cluster status before you repeat it.`;
    throw new ThemisError('THEMIS_OUTCOME_UNKNOWN', message, error);
  }
}

/** The node's own answer; errors of the connection have a cause, or were not sent. */
function isRefusal({ code, cause, hints }: ThemisError): boolean {
  return code === 'THEMIS_UNAVAILABLE' && cause === undefined && hints.wasSent !== false;
}

/** The node answers when it has transferred all its leaderships. */
export function drainNode(context: CommandContext, node: number): Promise<void> {
  return withCluster(context, async ({ cluster, channelTo }) => {
    const record = cluster.nodes.find((one) => one.node === node);
    if (record === undefined) {
      throw new ThemisError('THEMIS_CONFIG_INVALID', `The cluster has no node ${node}.`);
    }
    await new MetadataClient(channelTo(record.address)).drain();
  });
}

/** Errors that are not retried: every node would return them, or a retry is unsafe. */
const finalCodes: ReadonlySet<ErrorCode> = new Set([
  'THEMIS_CONFIG_INVALID',
  'THEMIS_FENCE_REFUSED',
  'THEMIS_OUTCOME_UNKNOWN',
  'THEMIS_PERMISSION_DENIED',
]);

/** Without an answer, throws the first error that `explains` why, or else lists all. */
async function firstAnswer<T>(
  endpoints: readonly string[],
  question: (address: string) => Promise<T>,
  explains?: (error: ThemisError) => boolean,
): Promise<T> {
  const failures: string[] = [];
  let reason: ThemisError | null = null;
  for (const address of endpoints) {
    try {
      return await question(address);
    } catch (error) {
      if (isThemisError(error) && finalCodes.has(error.code)) throw error;
      if (isThemisError(error) && explains?.(error) === true) reason ??= error;
      failures.push(`${address}: ${messageOf(error)}`);
    }
  }
  throw (
    reason ?? new ThemisError('THEMIS_UNAVAILABLE', `No node could answer. ${failures.join(' ')}`)
  );
}

async function endpointsOf({ settings, environment }: CommandContext): Promise<string[]> {
  const text = settings.text('endpoints') ?? '';
  const endpoints = isSourceOfNodes(text)
    ? await addressesAt([text], backgroundFilesOver(environment.fileSystem), environment.timers)
    : settings.list('endpoints');
  if (endpoints.length === 0) {
    const message = '--endpoints is needed; or name the folder of a node on this machine by --dir';
    throw new ThemisError('THEMIS_USAGE', message);
  }
  for (const endpoint of endpoints) {
    const address = hostPortOf(endpoint);
    const isAllowed = address !== null && (!settings.isOn('insecure') || isLoopback(address.host));
    if (isAllowed) continue;
    const problem = address === null ? 'is no host:port' : 'needs --certs: it is another machine';
    throw new ThemisError('THEMIS_USAGE', `${JSON.stringify(endpoint)} in --endpoints ${problem}`);
  }
  return endpoints;
}

/** A node's folder may have no certificate of a client. */
export async function openCertificates(context: CommandContext): Promise<CertificateFolder | null> {
  const path = certificatesOf(context);
  if (path === null) return null;
  const { fileSystem, clock, timers } = context.environment;
  const files = backgroundFilesOver(fileSystem);
  return CertificateFolder.open({ path, kind: 'any', files, clock, timers });
}
