/** A client whose sessions and description of the cluster come from a test. */
import { ClientStore, type ClientStoreDeps } from '../../../src/api/client/client-store.ts';
import { ClusterTracker } from '../../../src/api/client/cluster-tracker.ts';
import { CallPolicy } from '../../../src/network/resilience/index.ts';
import type { KnownCluster } from '../../../src/network/rpc/index.ts';
import { keepProcessAlive, nodeRuntime } from '../../../src/runtime/io/index.ts';
import { loadKernel } from '../../../src/runtime/kernel/index.ts';
import { MetricsArena } from '../../../src/runtime/telemetry/index.ts';

export async function clientOver(
  describe: () => KnownCluster,
  deps: Pick<ClientStoreDeps, 'openSession'> & Partial<ClientStoreDeps>,
  { clock, timers, random } = nodeRuntime(),
): Promise<ClientStore> {
  const arena = new MetricsArena();
  const finder = { describe: async () => describe(), update: () => undefined };
  return ClientStore.open({
    certificates: null,
    view: await ClusterTracker.open(finder, timers),
    ...{ clock, timers, arena },
    keepAlive: keepProcessAlive,
    kernel: loadKernel().kernel,
    policy: new CallPolicy({ clock, timers, random, arena }),
    given: () => [],
    close: async () => undefined,
    near: null,
    ...deps,
  });
}
