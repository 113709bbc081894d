/**
 * The backend of `openMemory`: that of the simulator, over files and states that model no crash.
 * Its checksums and coding are in TypeScript, so it loads no addon.
 */

import { BackgroundScheduler } from '../../../runtime/background/index.ts';
import { limits, planMemory, type ValidatedOptions } from '../../../runtime/config/index.ts';
import {
  eagerDefer,
  keepProcessAlive,
  nodeClock,
  nodeTimers,
  systemRandom,
  type Timing,
  volatileFileSystem,
} from '../../../runtime/io/index.ts';
import { loadCodingKernel, loadKernel } from '../../../runtime/kernel/index.ts';
import { volatileStores } from '../../../storage/state/index.ts';
import type { Backend } from './backend.ts';
import { createMemoryBackend, type RepairableStores } from './backend-memory.ts';

/** Returns a function that makes the backend of each open, over the same files. */
export function volatileBackends(callTiming: Timing): (options: ValidatedOptions) => Backend {
  const random = systemRandom();
  const defer = eagerDefer();
  const fileSystem = volatileFileSystem();
  const stores: RepairableStores = {
    ...volatileStores(random.stream('state'), defer),
    repair: (path) =>
      stores.exists(path) ? { kind: 'sound', files: 0, bytes: 0 } : { kind: 'absent' },
  };
  return ({ cacheBytes, ringBytes }) => {
    const inline = createMemoryBackend({
      fileSystem,
      stores,
      random,
      // Periodic work stays on real time. On a fake clock it would run for every second skipped.
      clock: nodeClock(),
      timers: { ...nodeTimers(), defer: callTiming.timers.defer },
      defer,
      kernel: loadKernel({ force: 'portable' }),
      coding: loadCodingKernel({ force: 'portable' }),
      volumeBytes: limits.volatileVolumeBytes,
    });
    return {
      ...inline,
      // Memory has no direct I/O, and no other program takes its space.
      startLog: (start, shared) =>
        inline.startLog({ ...start, syncMode: 'fdatasync', reserveBytes: null }, shared),
      isVolatile: true,
      callTiming,
      expiryClock: callTiming.clock,
      keepAlive: keepProcessAlive,
      background: new BackgroundScheduler({ ...inline, keepAlive: keepProcessAlive }, 'inline'),
      cacheBytes,
      memory: planMemory({ cacheBytes, ringBytes }),
      discard: () => undefined,
    };
  };
}
