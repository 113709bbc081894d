/** Runs the loop of a state over real files, in the state thread or on the event loop. */
import { alignedBytes, nodeClock, nodeTimers, pause } from '../../../runtime/io/index.ts';
import { loadFileSystem, loadKernel } from '../../../runtime/kernel/index.ts';
import { outcomeOf } from '../../../runtime/pool/index.ts';
import {
  gatedStores,
  LiveSnapshots,
  lacksSpaceForState,
  levelStores,
  StateControl,
  writePace,
} from '../../../storage/state/index.ts';
import { stagingBytes } from '../log/log-terms.ts';
import { type StateServe, serveState } from './state-service.ts';
import type { StateThreadEvent } from './state-thread-driver.ts';

/** Plain data, sent to the state thread. */
export interface StateArgument {
  readonly serve: StateServe;
  readonly kernel: string | undefined;
  readonly ring: Uint8Array;
  readonly control: SharedArrayBuffer;
  readonly liveSnapshots: SharedArrayBuffer;
}

/** Resolves once the loop runs; `report` receives its end. The loop takes its work from `orders`. */
export async function runState(
  argument: StateArgument,
  report: (event: StateThreadEvent) => void,
  orders = new StateControl(argument.control),
): Promise<void> {
  const fileSystem = loadFileSystem(argument.kernel);
  const control = new StateControl(argument.control);
  const { statePath } = argument.serve;
  const isStopping = () => control.stopWanted;
  const stalled = (isStalled: boolean) => control.publishStalled(isStalled);
  const gate = { fileSystem, clock: nodeClock(), timers: nodeTimers(), isStopping, stalled };
  // No throttling during a close: few writes are left.
  const pace = writePace((ms) => (isStopping() ? undefined : pause(gate.timers, ms)));
  const stores = levelStores(fileSystem, argument.kernel, { pace });
  const { loop, store, applier } = await serveState(argument.serve, {
    fileSystem,
    // A replica does not wait for space: it fails, so that another one leads.
    stores: argument.serve.kind === 'store' ? gatedStores(stores, gate) : stores,
    kernel: loadKernel({ force: argument.kernel }).kernel,
    ring: argument.ring,
    control: orders,
    liveSnapshots: new LiveSnapshots(argument.liveSnapshots),
    // Otherwise a program that never closes its store would replay more at each start.
    replayed: async ({ tables }) => {
      if (!tables?.unflushedBytes() || lacksSpaceForState(fileSystem, statePath)) return;
      await tables.flush();
    },
    staging: () => alignedBytes(stagingBytes),
    unreferenced: (blobs) => report({ unreferenced: blobs.map(({ manifest }) => manifest) }),
  });
  void outcomeOf(async () => {
    try {
      await loop.run();
      return applier.meta;
    } finally {
      await store.close();
    }
  }).then((ended) => report({ ended }));
}
