/** A cluster for the command line and the console: its nodes, without a store or leaders. */

import type { KnownCluster, RpcClient } from '../../network/rpc/index.ts';
import { checkCluster } from '../../network/session/index.ts';
import { isThemisError, messageOf, ThemisError } from '../../runtime/base/index.ts';
import type { EventQuery } from '../../runtime/events/index.ts';
import {
  keepProcessAlive,
  nodeBackgroundFiles,
  nodeClock,
  nodeTimers,
} from '../../runtime/io/index.ts';
import type { Health } from '../../store/contract/index.ts';
import { judge } from '../../store/health/index.ts';
import type { ChannelDeps, ClusterAccess } from './cluster-access.ts';
import { type ConnectOptions, validateConnectOptions } from './connect-options.ts';

export interface ReachedCluster {
  /** The addresses that the caller gave. */
  readonly endpoints: readonly string[];
  /** The list of nodes and shards that `access` uses. The caller may assign a newer one. */
  cluster: KnownCluster;
  readonly client: RpcClient;
  readonly access: ClusterAccess;
  close(): void;
}

export interface ReachDeps extends ChannelDeps {
  /** The folder of certificates; null for plaintext. */
  readonly certificates: string | null;
  /** Reads the list of nodes from the endpoints. */
  readonly describe: (client: RpcClient) => Promise<KnownCluster>;
}

/** Throws THEMIS_CERTIFICATE_INVALID, and the errors of `describe`. */
export async function reachCluster(
  endpoints: readonly string[],
  deps: ReachDeps,
): Promise<ReachedCluster> {
  // Loaded lazily: embedded stores need no network code.
  const { ClusterAccess, openChannels } = await import('./cluster-access.ts');
  const channels = await openChannels(deps.certificates, 'any', deps);
  const { client, sessions } = channels;
  const cluster = await deps.describe(client).catch((error: unknown) => {
    channels.close();
    throw error;
  });
  const access: ClusterAccess = new ClusterAccess({
    ...sessions,
    clock: deps.clock,
    timers: deps.timers,
    keepAlive: keepProcessAlive,
    cluster: () => reached.cluster,
    given: () => endpoints,
  });
  const close = (): void => {
    access.close();
    channels.close();
  };
  const reached = { endpoints, cluster, client, access, close };
  return reached;
}

/** Follows a cluster as its nodes change. `endpoints`: as for `connect`. Throws `noAnswer`. */
export async function observeCluster(
  endpoints: string | readonly string[],
  options: Pick<ConnectOptions, 'certificates' | 'insecure'>,
) {
  const places = validateConnectOptions(endpoints, options);
  const { clusterAt } = await import('../../network/rpc/client/cluster-questions.ts');
  const { addressesAt } = await import('../../network/discovery/resolver-of.ts');
  const [files, clock, timers] = [nodeBackgroundFiles(), nodeClock(), nodeTimers()];
  const given = await addressesAt(places, files, timers);
  const describe = (client: RpcClient, known?: KnownCluster): Promise<KnownCluster> => {
    const addresses = new Set([...given, ...(known?.nodes.map(({ address }) => address) ?? [])]);
    const asked = [...addresses].map(async (address) => {
      const found = await clusterAt(client, address, addresses.size === 1 && !known);
      checkCluster(address, found.clusterId, (known ?? found).clusterId);
      return known && known.revision > found.revision ? known : found;
    });
    return Promise.any(asked).catch(({ errors }: AggregateError) => {
      if (known) return known;
      throw noAnswer(new Map([...addresses].map((address, at) => [address, errors[at]])));
    });
  };
  const { certificates = null } = options;
  const reached = await reachCluster(given, { certificates, describe, files, clock, timers });
  const { access, client } = reached;
  return {
    /** The addresses that the endpoints resolved to at the start. */
    given,
    /** Uses the last known list of nodes if no node answers. */
    async health(): Promise<Health> {
      reached.cluster = await describe(client, reached.cluster);
      return judge(await access.report());
    },
    events: async (query: EventQuery) => (await access.events(query)).events,
    close: async () => reached.close(),
  };
}

/**
 * The error of a query that failed at every address. Its code is THEMIS_UNAUTHENTICATED if any node
 * refused the certificate, and otherwise THEMIS_UNAVAILABLE.
 */
export function noAnswer(failures: ReadonlyMap<string, unknown>): ThemisError {
  const errors = [...failures.values()];
  const refusal = errors.find((one) => isThemisError(one, 'THEMIS_UNAUTHENTICATED'));
  const reasons = [...failures].map(([address, error]) => `${address}: ${messageOf(error)}`);
  const code = refusal === undefined ? 'THEMIS_UNAVAILABLE' : 'THEMIS_UNAUTHENTICATED';
  return new ThemisError(code, `No node could answer. ${reasons.join(' ')}`);
}
