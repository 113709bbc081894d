/**
 * The thread that applies the states of all stores and replicas in this process. Each state has a
 * loop over its own ring, and none blocks the others: LevelDB's own threads do the writing. While
 * one store or cluster is the only user, the thread also runs the tasks of its open.
 */
import type { MessagePort } from 'node:worker_threads';
import { alignedBytes, nodeClock, nodeTimers, pause } from '../../../runtime/io/index.js';
import { loadFileSystem, loadKernel } from '../../../runtime/kernel/index.js';
import {
  answerRequests,
  createThreadPort,
  type Outcome,
  outcomeOf,
  outcomeValue,
  type ThreadPort,
} from '../../../runtime/pool/index.js';
import {
  gatedStores,
  LiveSnapshots,
  levelStores,
  StateControl,
  writePace,
} from '../../../storage/state/index.js';
import { stagingBytes } from '../log/log-terms.js';
import { type ServingState, type StateServe, serveState } from '../state/state-service.js';
import { type ComputeMessage, runTaskOnDisk } from './compute-tasks.js';

/** Message that opens a state in the thread. */
export interface StateThreadArgument {
  readonly serve: StateServe;
  readonly kernel: string | undefined;
  readonly ring: Uint8Array;
  readonly control: SharedArrayBuffer;
  readonly liveSnapshots: SharedArrayBuffer;
}

/**
 * The entry of the thread; it then waits for requests. Part 0 carries compute tasks, and every
 * other part is one state.
 */
export function runStateThread(message: { readonly port: MessagePort }): Promise<Outcome<null>> {
  return outcomeOf(() => {
    const port = createThreadPort(message.port);
    answerRequests(message.port, async (argument, part) => {
      if (part !== 0) return openState(argument as StateThreadArgument, port, part);
      const task = argument as ComputeMessage;
      return outcomeValue(await runTaskOnDisk(task), task.task);
    });
    return null;
  });
}

async function openState(argument: StateThreadArgument, port: ThreadPort, part: number) {
  const fileSystem = loadFileSystem(argument.kernel);
  const control = new StateControl(argument.control);
  const isStopping = () => control.stopWanted;
  const stalled = (isStalled: boolean) => control.publishStalled(isStalled);
  const gate = { fileSystem, clock: nodeClock(), timers: nodeTimers(), isStopping, stalled };
  // No throttling during a close: few writes are left.
  const pace = writePace((ms) => (isStopping() ? undefined : pause(gate.timers, ms)));
  const stores = levelStores(fileSystem, argument.kernel, { pace });
  const serving = await serveState(argument.serve, {
    fileSystem,
    // A replica does not wait for space: it fails, so that another one leads.
    stores: argument.serve.kind === 'store' ? gatedStores(stores, gate) : stores,
    kernel: loadKernel({ force: argument.kernel }).kernel,
    ring: argument.ring,
    control,
    liveSnapshots: new LiveSnapshots(argument.liveSnapshots),
    staging: () => alignedBytes(stagingBytes),
    unreferenced: (blobs) =>
      port.report({ unreferenced: blobs.map(({ manifest }) => manifest) }, part),
  });
  void serve(serving).then((ended) => port.report({ ended }, part));
  return null;
}

/** Runs the loop to its end and returns the outcome; never rejects. */
function serve({ loop, store }: ServingState): Promise<Outcome<null>> {
  return outcomeOf(async () => {
    try {
      await loop.run();
      await store.tables?.prepareReopen();
    } finally {
      await store.close();
    }
    return null;
  });
}
