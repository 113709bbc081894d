/** Builds the router of a client, and all that it needs to reach nodes. */
import { hostPortOf, isLoopback, isThemisError, ThemisError } from '../base/index.js';
import { limits } from '../config/index.js';
import type { ResolverDeps } from '../discovery/index.js';
import {
  type Clock,
  holdProcess,
  nodeBackgroundFiles,
  nodeClock,
  nodeJsonCalls,
  nodeTimers,
  pause,
  type Random,
  systemNames,
  systemRandom,
  type Timers,
} from '../io/index.js';
import { type Kernel, loadKernel } from '../kernel/index.js';
import { clusterOf, type Dial, type NodeCall, NodeCalls, RpcClient } from '../rpc/index.js';
import { defineSagaMetrics } from '../saga/index.js';
import { CertificateFolder } from '../security/index.js';
import { arenaText } from '../store/index.js';
import { MetricsArena } from '../telemetry/index.js';
import { defineConflicts } from '../transaction/index.js';
import { ClientStore } from './client-store.js';
import { type ClusterDescription, ClusterTracker } from './cluster-tracker.js';
import type { ConnectOptions } from './connect-options.js';

/** The clock, files and names that a client uses. */
export interface ClientMachine extends ResolverDeps {
  readonly kernel: Kernel;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  /** Keeps the process alive until the returned function is called. */
  readonly hold: () => () => void;
  /** Default: sockets of this machine. */
  readonly dial?: Dial;
}

export function thisMachine(): ClientMachine {
  return {
    kernel: loadKernel().kernel,
    clock: nodeClock(),
    timers: nodeTimers(),
    random: systemRandom(),
    hold: holdProcess,
    files: nodeBackgroundFiles(),
    names: systemNames(),
    calls: nodeJsonCalls(),
  };
}

/**
 * While no node is reached it tries again, for `waitMs`: they may start when their client does.
 * Nodes that are founding their cluster get more time.
 */
export async function openClientStore(
  places: readonly string[],
  options: ConnectOptions,
  waitMs: number,
  machine: ClientMachine = thisMachine(),
): Promise<ClientStore> {
  const { clock, timers, hold } = machine;
  const startMs = clock.monotonicMs();
  const release = hold();
  try {
    for (;;) {
      try {
        return await openOnce(places, options, machine);
      } catch (error) {
        // A node that has no cluster yet accepts the request, and does not answer.
        const isSilent = isThemisError(error, 'THEMIS_DEADLINE_EXCEEDED');
        if (!isSilent && !isThemisError(error, 'THEMIS_UNAVAILABLE')) throw error;
        const passedMs = clock.monotonicMs() - startMs;
        if (passedMs >= (isSilent ? Math.max(waitMs, limits.clientOpenMs) : waitMs)) {
          throw isSilent ? unanswered(places, error) : error;
        }
      }
      await pause(timers, limits.clientRefreshMs);
    }
  } finally {
    release();
  }
}

function unanswered(places: readonly string[], cause: unknown): ThemisError {
  const message = `No node of ${places.join(', ')} knows its cluster`;
  const advice = 'founding one takes all nodes of --peers';
  return new ThemisError('THEMIS_UNAVAILABLE', `${message}; ${advice}.`, cause);
}

async function openOnce(
  places: readonly string[],
  { certificates: path, zone: own, readPreference, maxStalenessMs }: ConnectOptions,
  machine: ClientMachine,
): Promise<ClientStore> {
  const { clock, timers, files, random, hold, kernel, dial } = machine;
  const certificates =
    path === undefined
      ? null
      : await CertificateFolder.open({ path, kind: 'client', files, clock, timers });
  const arena = new MetricsArena();
  const zone = own ?? null;
  const client = new RpcClient({ certificates, timers, dial });
  let calls: NodeCalls | null = null;
  const close = async (): Promise<void> => {
    client.close();
    await calls?.close(0);
    certificates?.close();
  };
  try {
    const opened = await NodeCalls.open({
      ...machine,
      places,
      balancer: 'power-of-two',
      zone,
      certificates,
      arena,
    });
    calls = opened;
    const view = await ClusterTracker.open({
      timers,
      describe: () => opened.run(description),
      changed: ({ nodes }) => opened.update(nodes),
    });
    return await ClientStore.open({
      view,
      kernel,
      clock,
      timers,
      hold,
      openSession: (address) => {
        if (certificates === null) checkEncrypted(address);
        return client.shared(address).openSession();
      },
      metrics: () => arenaText(arena),
      sagaMeter: defineSagaMetrics(arena),
      conflicted: defineConflicts(arena),
      close,
      near:
        readPreference === 'nearest'
          ? {
              maxStalenessMs: maxStalenessMs ?? limits.staleReadMs,
              zone,
              clock,
              random,
              calls: opened.peers,
            }
          : null,
    });
  } catch (error) {
    await close();
    throw error;
  }
}

const description: NodeCall<ClusterDescription> = {
  methods: 'read',
  timeoutMs: limits.clientDescribeMs,
  send: (channel, { signal }) => clusterOf(channel, signal),
};

/** Throws THEMIS_CONFIG_INVALID for a node on another machine that certificates are needed for. */
function checkEncrypted(address: string): void {
  if (isLoopback(hostPortOf(address)?.host ?? '')) return;
  const message = `${address} would be called without encryption; give certificates.`;
  throw new ThemisError('THEMIS_CONFIG_INVALID', message);
}
