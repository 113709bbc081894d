/**
 * One life of a process with a cluster in it: production code from `openClusterOn` to the bytes,
 * on simulated clocks, disks, network and compute threads.
 */

import type { ClusterStore } from '../../../src/cluster/member/embedded/cluster-store.ts';
import { openClusterOn } from '../../../src/cluster/member/embedded/open-cluster.ts';
import { validateOptions } from '../../../src/runtime/config/index.ts';
import type { Transport } from '../../../src/runtime/io/index.ts';
import type { FaultyFileSystem } from '../../doubles/index.ts';
import type { SimNetwork } from '../sim-network.ts';
import { type EngineDisk, location } from './engine-disk.ts';
import type { EngineSwarm } from './engine-swarm.ts';
import { type BackendsAround, SimBackends } from './sim-backends.ts';
import { gapAfterSnapshot } from './snapshot-oracle.ts';

export interface ProcessAround extends BackendsAround {
  readonly network: SimNetwork;
  readonly swarm: EngineSwarm;
}

export class EngineProcess {
  readonly #around: ProcessAround;
  readonly #backends: SimBackends;
  #store: ClusterStore | null = null;
  #isAlive = true;

  constructor(disk: EngineDisk, around: ProcessAround) {
    this.#around = around;
    const checkLog: BackendsAround['checkLog'] = (directory, report) =>
      gapAfterSnapshot(disk.files, directory, report);
    this.#backends = new SimBackends(disk, { ...around, checkLog }, () => this.#isAlive);
  }

  get fileSystem(): FaultyFileSystem {
    return this.#backends.fileSystem;
  }

  get isAlive(): boolean {
    return this.#isAlive;
  }

  /** Null before it is open. */
  get store(): ClusterStore | null {
    return this.#isAlive ? this.#store : null;
  }

  checkInvariants(): void {
    for (const node of this.store?.cluster.nodes ?? []) {
      if (node?.isRunning === true) for (const host of node.hosts) host.replica?.checkInvariants();
    }
  }

  async open(): Promise<ClusterStore> {
    const { clock, network, swarm } = this.#around;
    const { replicas, shards, segmentBytes, ringBytes, snapshotLogBytes } = swarm;
    const options = validateOptions(location, { replicas, shards });
    const create = () => this.#backends.create();
    const transports = {
      connect: (node: number): Transport => {
        const whenAwake = (task: () => void) => clock.whenAwake(() => this.#isAlive && task());
        return network.connect(node, whenAwake, () => undefined);
      },
    };
    const store = await openClusterOn(
      { own: create(), member: create, network: transports },
      // Smaller than options may be, so that wrap-around and truncation happen all the time.
      { ...options, segmentBytes, ringBytes, snapshotLogBytes },
    );
    this.#store = store;
    return store;
  }

  /** Nothing of this life acts any more; nobody is told. */
  kill(): void {
    this.#isAlive = false;
  }

  heal(): void {
    this.#backends.heal();
  }
}
