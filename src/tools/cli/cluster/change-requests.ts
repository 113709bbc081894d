/** Sends an operator's changes to the nodes, for the command line and the console. */
import type { ReachedCluster } from '../../../api/client/index.ts';
import { Deadline } from '../../../network/resilience/index.ts';
import { MetadataClient, type RpcChannel } from '../../../network/rpc/index.ts';
import type { ClusterChange, NodeRecord } from '../../../protocols/metadata/index.ts';
import {
  errorCodes,
  invalid,
  isThemisError,
  ThemisError,
  untilAborted,
} from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { pause } from '../../../runtime/io/index.ts';
import { judge } from '../../../store/health/index.ts';
import type { CliContext } from '../common/command.ts';
import { throwIfAborted } from '../common/with-store.ts';
import { callNode, unlistedOf, withDirectChannels } from './direct-channels.ts';
import { firstAnswer, withCluster } from './read.ts';

/**
 * Tries the nodes in turn, since only the leader of the metadata shard accepts changes. Retries
 * while there is no leader, as after a restart.
 */
export function changeCluster(context: CliContext, change: ClusterChange): Promise<void> {
  return withChange(context, (reached, requests) => changeAt(context, reached, change, requests));
}

function withChange<T>(
  context: CliContext,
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
export function fenceNode(context: CliContext, node: number, isDryRun: boolean): Promise<number> {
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
  { environment: { clock, timers }, signal }: CliContext,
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
export function drainNode(context: CliContext, node: number): Promise<void> {
  return withChange(context, async (reached, requests) => {
    const record = recordOf(reached, node);
    await callNode(reached, record, (channel) => {
      return requests.send(() => new MetadataClient(channel).drain());
    });
  });
}

/** Ctrl-C during a cluster change: sends nothing more, and reports what was already sent. */
class ChangeRequests {
  readonly #signal: AbortSignal;
  /** Requests that were sent, and not refused. */
  #sent = 0;

  constructor(signal: AbortSignal) {
    this.#signal = signal;
  }

  /** Throws at the signal: THEMIS_ABORTED, or THEMIS_OUTCOME_UNKNOWN after a request. */
  async during<T>(work: Promise<T>): Promise<T> {
    try {
      return await untilAborted(this.#signal, work);
    } catch (error) {
      if (this.#sent === 0 || !isThemisError(error, 'THEMIS_ABORTED')) throw error;
      const message =
        'Interrupted after the request was sent. The change may take effect; see themis shard ' +
        'list and themis cluster status before you repeat it.';
      throw new ThemisError('THEMIS_OUTCOME_UNKNOWN', message);
    }
  }

  /** Throws THEMIS_ABORTED after the signal, and sends nothing then. */
  async send(request: () => Promise<void>): Promise<void> {
    throwIfAborted(this.#signal);
    this.#sent++;
    try {
      await request();
    } catch (error) {
      if (isThemisError(error) && errorCodes[error.code].outcome !== 'unknown') this.#sent--;
      throw error;
    }
  }
}
