/** Embedded clusters in memory whose time follows the turns of the event loop: waits cost little. */
import type { ClusterStore } from '../../../../src/cluster/member/embedded/cluster-store.js';
import { openClusterOn } from '../../../../src/cluster/member/embedded/open-cluster.js';
import type { ValidatedOptions } from '../../../../src/runtime/config/index.js';
import { MemoryNetwork, pause, seededRandom } from '../../../../src/runtime/io/index.js';
import { loadKernel } from '../../../../src/runtime/kernel/index.js';
import { createMemoryBackend } from '../../../../src/store/core/backend/backend-memory.js';
import { FaultyFileSystem, ManualClock, memoryTimers } from '../../../doubles/index.js';
import type { ClusterDisk } from '../../../worlds/embedded.js';

const kernel = loadKernel();
const msPerTurn = 0.25;

export class HurriedWorld {
  readonly clock = new ManualClock();
  readonly #timers = memoryTimers(this.clock);
  #random = seededRandom(0).stream('backends');
  #msPerTurn = msPerTurn;
  #turn = setImmediate(() => this.#advance());

  seed(seed: number): void {
    this.#random = seededRandom(seed).stream('backends');
  }

  open({ stores, ...disk }: ClusterDisk, options: ValidatedOptions): Promise<ClusterStore> {
    // States go where their folders go.
    const fileSystem = new FaultyFileSystem(disk.fileSystem, {
      onCall: ({ operation, path, target }, phase) => {
        if (phase === 'after' && operation === 'rename' && target) stores.moveBelow(path, target);
      },
    });
    const shared = { fileSystem, stores, kernel, clock: this.clock, timers: this.#timers };
    const member = () => {
      const random = seededRandom(this.#random.u32());
      return createMemoryBackend({ ...shared, random, defer: setImmediate });
    };
    const network = new MemoryNetwork({ defer: setImmediate });
    return openClusterOn({ own: member(), member, network }, options);
  }

  /** Lets time pass in longer steps. */
  async idle(ms: number): Promise<void> {
    this.#msPerTurn = 40;
    await pause(this.#timers, ms);
    this.#msPerTurn = msPerTurn;
  }

  moment(): Promise<void> {
    return pause(this.#timers, 20);
  }

  /** The function says whether a minute has passed. */
  deadline(): () => boolean {
    const endMs = this.clock.monotonicMs() + 60_000;
    return () => this.clock.monotonicMs() > endMs;
  }

  end(): void {
    clearImmediate(this.#turn);
  }

  #advance(): void {
    this.#turn = setImmediate(() => this.#advance());
    this.clock.advance(this.#msPerTurn);
  }
}
