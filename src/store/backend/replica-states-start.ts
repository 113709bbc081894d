/**
 * The thread that applies the states of all replicas in a process: each has a loop over its own
 * ring, and none of them blocks the others. LevelDB's own threads do the writing.
 */
import type { MessagePort } from 'node:worker_threads';
import { loadFileSystem, loadKernel } from '../../kernel/index.js';
import { answerRequests, createThreadPort, type Outcome, outcomeOf } from '../../pool/index.js';
import { type BlobReference, LiveSnapshots, levelStores, StateControl } from '../../state/index.js';
import { type ReplicaServe, serveReplica } from './state-service.js';

/** The main thread sends it for each replica, which is a part of this thread. */
export interface ReplicaStateArgument {
  readonly serve: ReplicaServe;
  readonly ring: Uint8Array;
  readonly control: SharedArrayBuffer;
  readonly liveSnapshots: SharedArrayBuffer;
}

export interface ReplicaStatesMessage {
  /** The kernel tier to force, or undefined for the best. */
  readonly argument: string | undefined;
  readonly port: MessagePort;
}

/** Leaves the thread waiting for replicas. */
export function runReplicaStates(message: ReplicaStatesMessage): Promise<Outcome<null>> {
  return outcomeOf(() => {
    const { kernel } = loadKernel({ force: message.argument });
    const stores = levelStores(loadFileSystem(message.argument), message.argument);
    const port = createThreadPort(message.port);
    answerRequests(message.port, async (request, part) => {
      const { serve, ring, ...words } = request as ReplicaStateArgument;
      const control = new StateControl(words.control);
      const liveSnapshots = new LiveSnapshots(words.liveSnapshots);
      const unreferenced = (blobs: readonly BlobReference[]): void => {
        port.report({ unreferenced: blobs.map(({ manifest }) => manifest) }, part);
      };
      const around = { stores, kernel, ring, control, liveSnapshots, unreferenced };
      const { loop, store } = await serveReplica(serve, around);
      const ended = outcomeOf(async () => {
        try {
          await loop.run();
        } finally {
          await store.close();
        }
        return null;
      });
      void ended.then((outcome) => port.report({ ended: outcome }, part));
      return null;
    });
    return null;
  });
}
