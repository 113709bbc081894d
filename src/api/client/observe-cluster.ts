/** Follows the health and the events of a cluster without a store, so without any leader. */

import type { KnownCluster } from '../../network/rpc/index.js';
import { checkCluster } from '../../network/session/index.js';
import type { EventQuery, ThemisEvent } from '../../runtime/events/index.js';
import { nodeBackgroundFiles, nodeClock, nodeTimers } from '../../runtime/io/index.js';
import type { Observable } from '../../runtime/slo/index.js';
import { type Health, judge } from '../../store/contract/index.js';
import { ClusterObserver } from './cluster-observer.js';
import { type ConnectOptions, validateConnectOptions } from './connect-options.js';
import { noAnswer } from './no-answer.js';

export interface ObservedCluster extends Observable {
  /** The addresses that the endpoints stood for at the start. */
  readonly given: readonly string[];
  /** Judges by the last known directory if no node answers. */
  health(): Promise<Health>;
  events(query: EventQuery): Promise<ThemisEvent[]>;
  close(): Promise<void>;
}

/** `endpoints`: as for `connect`. Throws as `noAnswer` when none answers. */
export async function observeCluster(
  endpoints: string | readonly string[],
  options: Pick<ConnectOptions, 'certificates' | 'insecure'>,
): Promise<ObservedCluster> {
  const places = validateConnectOptions(endpoints, options);
  // Loaded only now: embedded stores need none of it.
  const { clusterAt, identityOf, RpcClient } = await import('../../network/rpc/index.js');
  const { CertificateFolder } = await import('../../network/security/index.js');
  const { addressesAt } = await import('../../network/discovery/index.js');
  const { certificates: path } = options;
  const [files, clock, timers] = [nodeBackgroundFiles(), nodeClock(), nodeTimers()];
  const given = await addressesAt(places, files, timers);
  const certificates =
    path === undefined
      ? null
      : await CertificateFolder.open({ path, kind: 'any', files, clock, timers });
  const client = new RpcClient({ certificates, timers });
  const close = (): void => {
    client.close();
    certificates?.close();
  };
  const describe = (known: KnownCluster | null): Promise<KnownCluster> => {
    const addresses = new Set([...given, ...(known?.nodes.map(({ address }) => address) ?? [])]);
    const asked = [...addresses].map(async (address) => {
      const found = await clusterAt(client, address, addresses.size === 1 && known === null);
      checkCluster(address, found.clusterId, (known ?? found).clusterId);
      return known !== null && known.revision > found.revision ? known : found;
    });
    return Promise.any(asked).catch(({ errors }: AggregateError) => {
      if (known !== null) return known;
      throw noAnswer(new Map([...addresses].map((address, at) => [address, errors[at]])));
    });
  };
  let cluster = await describe(null).catch((error: unknown) => {
    close();
    throw error;
  });
  const observer = new ClusterObserver({
    clock,
    timers,
    cluster: () => cluster,
    given: () => given,
    openSession: (address) => client.shared(address).openSession(),
    identify: (address) => identityOf(client.shared(address)),
    slackMs: () => client.slackMs,
  });
  return {
    given,
    async health() {
      cluster = await describe(cluster);
      return judge(await observer.report());
    },
    events: async (query) => (await observer.events(query)).events,
    observe: (question) => observer.observe(question),
    async close() {
      observer.close();
      close();
    },
  };
}
