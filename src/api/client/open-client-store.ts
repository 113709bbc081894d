/** Builds the router of a client, and all that it needs to reach nodes. */

import type { ResolverDeps } from '../../network/discovery/index.ts';
import { CallPolicy, PeerCalls } from '../../network/resilience/index.ts';
import { clusterOf, type Dial, type RpcClient, statusOf } from '../../network/rpc/index.ts';
import { featureLevel } from '../../protocols/metadata/index.ts';
import { harmless, isThemisError, messageOf, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import {
  nodeBackgroundFiles,
  nodeJsonCalls,
  nodeRuntime,
  pause,
  type Runtime,
  retrying,
  runTimers,
  SpoolFile,
  systemNames,
  within,
} from '../../runtime/io/index.ts';
import { type Kernel, loadKernel } from '../../runtime/kernel/index.ts';
import { MetricsArena } from '../../runtime/telemetry/index.ts';
import type { UploadDeps } from '../../storage/blob/index.ts';
import { ClientStore } from './client-store.ts';
import { openChannels } from './cluster-access.ts';
import { ClusterTracker } from './cluster-tracker.ts';
import type { ConnectOptions } from './connect-options.ts';
import { checkLoopback, isSilence, NodeFinder } from './node-finder.ts';

/** The clock, files and names that a client uses. */
export interface ClientMachine extends ResolverDeps, Runtime, UploadDeps {
  readonly kernel: Kernel;
  /** Default: sockets of this machine. */
  readonly dial?: Dial;
}

export function thisMachine(): ClientMachine {
  return {
    kernel: loadKernel().kernel,
    ...nodeRuntime(),
    files: nodeBackgroundFiles(),
    names: systemNames(),
    calls: nodeJsonCalls(),
    spool: SpoolFile.create,
  };
}

/**
 * Retries for `waitMs` while no node is reachable, since nodes may start with their client.
 * Nodes that are slow or still bootstrapping get at least `clientOpenMs`.
 */
export async function openClientStore(
  places: readonly string[],
  options: ConnectOptions,
  waitMs: number,
  machine: ClientMachine = thisMachine(),
): Promise<ClientStore> {
  const { clock, timers, keepAlive } = machine;
  const silentWaitMs = Math.max(waitMs, limits.clientOpenMs);
  const deadlineMs = silentWaitMs + limits.clientLeadersMs;
  const stop = new AbortController();
  const release = keepAlive();
  const startMs = clock.monotonicMs();
  let advice = 'Check that a majority of its nodes runs and can be reached, and connect again.';
  let isRefused = false;
  const failed = async (error: unknown): Promise<void> => {
    const isSilent = isSilence(error);
    if (!isSilent && !isThemisError(error, 'THEMIS_UNAVAILABLE')) throw error;
    if (clock.monotonicMs() - startMs >= (isSilent ? silentWaitMs : waitMs)) {
      throw isThemisError(error, 'THEMIS_DEADLINE_EXCEEDED') ? unanswered(places, error) : error;
    }
    isRefused = isThemisError(error, 'THEMIS_UNAUTHENTICATED');
    advice = `The last attempt ended with: ${messageOf(error)}`;
    await pause(timers, limits.clientRefreshMs);
    stop.signal.throwIfAborted();
  };
  const attempt = () =>
    openOnce(
      places,
      options,
      { ...machine, signal: stop.signal },
      startMs + Math.max(waitMs, limits.clientLeadersMs),
    );
  const opening = retrying(attempt, failed);
  return within(runTimers(timers), deadlineMs, opening, () => {
    const message = `The cluster of ${places.join(', ')} did not answer within ${deadlineMs} ms. ${advice}`;
    stop.abort(
      new ThemisError(isRefused ? 'THEMIS_UNAUTHENTICATED' : 'THEMIS_UNAVAILABLE', message),
    );
    // The caller gets the error, so a store that still opens must be closed here.
    opening.then((store) => store.close()).catch(harmless('the caller has the timeout'));
    throw stop.signal.reason;
  }).finally(release);
}

function unanswered(places: readonly string[], cause: unknown): ThemisError {
  const message = `No node of ${places.join(', ')} described its cluster in time`;
  const advice =
    'the addresses lead to no running node, or the nodes are too busy or have no cluster yet: ' +
    'creating one takes all nodes of --peers';
  return new ThemisError('THEMIS_UNAVAILABLE', `${message}; ${advice}.`, cause);
}

/** `signal` aborts at the deadline of `openClientStore`. */
async function openOnce(
  places: readonly string[],
  options: ConnectOptions,
  machine: ClientMachine & { readonly signal: AbortSignal },
  upgradeEndMs: number,
): Promise<ClientStore> {
  const { clock, timers, random, keepAlive, signal } = machine;
  const { certificates = null, zone = null, balancer = 'power-of-two', timeoutMs } = options;
  const channels = await openChannels(certificates, 'client', machine);
  const { client, sessions } = channels;
  const arena = new MetricsArena();
  const policy = new CallPolicy({ clock, timers, random, arena });
  const peers = new PeerCalls(policy, keepAlive);
  const closing: { close(): void }[] = [channels];
  const close = async (): Promise<void> => {
    for (const one of closing) one.close();
  };
  signal.addEventListener('abort', close);
  try {
    signal.throwIfAborted();
    const askedMs = clock.monotonicMs();
    let isNew = true;
    const finder = new NodeFinder({
      ...machine,
      places,
      balancer,
      zone,
      peers,
      isEncrypted: certificates !== null,
      ask: (address, call, isIdOnly) => clusterOf(client.shared(address), call, isNew && !isIdOnly),
    });
    closing.push(finder);
    await finder.start();
    const view = await ClusterTracker.open(finder, timers);
    closing.push(view);
    await requireUpgraded(view, machine, upgradeEndMs);
    isNew = false;
    client.onCertificatesChange(() => {
      presentCertificate(client, [...finder.given, ...view.newest.nodes.map((one) => one.address)]);
    });
    const { readPreference, maxStalenessMs = limits.staleReadMs } = options;
    const near = { maxStalenessMs, balancer, zone, clock, random, calls: peers };
    return await ClientStore.open({
      ...machine,
      ...sessions,
      view,
      askedMs,
      policy,
      arena,
      certificates: channels.certificates,
      timeoutMs,
      close,
      restoring: options.restoring === true,
      given: () => finder.given,
      finder,
      openSession: (address) => {
        if (certificates === null) checkLoopback(address);
        return sessions.openSession(address);
      },
      near: readPreference === 'nearest' ? near : null,
    });
  } catch (error) {
    await close();
    throw error;
  } finally {
    signal.removeEventListener('abort', close);
  }
}

/**
 * A client uses every call of its release, so it needs a cluster of its feature level. That level
 * rises shortly after the last upgraded node has started, so the client waits for it until `endMs`.
 */
async function requireUpgraded(
  view: ClusterTracker,
  { clock, timers, signal }: Runtime & { readonly signal: AbortSignal },
  endMs: number,
): Promise<void> {
  while (view.newest.level < featureLevel) {
    if (clock.monotonicMs() >= endMs) {
      const message =
        'This client is newer than its cluster. Upgrade all nodes first, and use the earlier ' +
        'client until then. A node that is down counts, too: start it, or remove it. ' +
        '"themis cluster status" shows the release of each node.';
      throw new ThemisError('THEMIS_UPGRADE_NEEDED', message);
    }
    await pause(timers, limits.clientRefreshMs);
    signal.throwIfAborted();
    await view.update();
  }
}

/**
 * Open sessions keep the former certificate. Without a new connection, the nodes would warn of its
 * expiry although it was renewed.
 */
function presentCertificate(client: RpcClient, addresses: readonly string[]): void {
  for (const address of new Set(addresses)) {
    statusOf(client.shared(address)).catch(harmless('only the handshake counts'));
  }
}
