/** A monitor over a played store, on a manual clock and with its files in a map. */
import { validateOptions } from '../../../src/runtime/config/index.ts';
import { type HostMeter, SystemError } from '../../../src/runtime/io/index.ts';
import { CallMeter, type KindNumber, SloMonitor } from '../../../src/runtime/slo/index.ts';
import { ManualClock, memoryTimers } from '../../doubles/index.ts';

export class PlayedHost implements HostMeter {
  file: Buffer = Buffer.alloc(0);
  writes = 0;
  isFull = false;
  disk = { totalBytes: 1_000e9, dataBytes: 0 };
  busy = 0;

  readonly files: HostMeter['files'] = {
    read: async () => this.file,
    append: async (path, bytes) => this.#write(path, Buffer.concat([this.file, bytes])),
    replace: async (path, bytes) => void this.#write(path, Buffer.from(bytes)),
  };

  async space() {
    const { totalBytes, dataBytes } = this.disk;
    return { totalBytes, freeBytes: totalBytes - dataBytes };
  }

  async usage() {
    return { dataBytes: this.disk.dataBytes, folderBytes: this.disk.dataBytes };
  }

  busyMs(): number {
    return this.busy;
  }

  process(): Promise<never> {
    throw new RangeError('not played');
  }

  #write(path: string, contents: Buffer): number {
    if (this.isFull) throw new SystemError('ENOSPC', 'write', path);
    this.writes++;
    this.file = contents;
    return contents.length;
  }
}

interface Played {
  readonly node?: number;
  readonly slo?: string;
  readonly clock?: ManualClock;
  readonly host?: PlayedHost;
  readonly saves?: 'all' | 'used';
}

export function monitored(played: Played = {}) {
  const { node = 1, slo, clock = new ManualClock(), host, saves = 'all' } = played;
  const calls = new CallMeter({ clock, timers: memoryTimers(clock) }, 'followed');
  const states = new Map([1, 2].map((shard) => [shard, true]));
  const lags = new Map<number, number>();
  const durability = { lostValues: 0, replicas: 3, voters: 3 };
  const waits = { syncs: { count: 0, sum: 0 }, rounds: { count: 0, sum: 0 } };
  const totals = { syncs: () => ({ ...waits.syncs }), rounds: () => ({ ...waits.rounds }) };
  const known = { states: () => states, lags: () => lags, durability: () => durability };
  const monitor = new SloMonitor({
    store: { node, calls, ...known, ...totals },
    objectives: validateOptions('store', { slo }).slo,
    ...{ clock, host, saves, directory: '/store' },
    timers: { ...memoryTimers(clock), defer: queueMicrotask },
  });
  monitor.start();
  const roundSeconds = monitor.objectives.probeSeconds;
  /** Lets rounds pass; `each` runs at the beginning of each. */
  const pass = async (seconds: number, each?: () => unknown): Promise<void> => {
    const endMs = clock.monotonicMs() + seconds * 1000;
    while (clock.monotonicMs() < endMs) {
      const roundEndMs = Math.min(endMs, clock.monotonicMs() + roundSeconds * 1000);
      await each?.();
      clock.advance(Math.max(0, roundEndMs - clock.monotonicMs()));
      await new Promise((resolve) => setImmediate(resolve));
    }
  };
  /** One call that takes so long, and fails with the error if there is one. */
  const call = async (kind: KindNumber, ms: number, error?: Error): Promise<void> => {
    const beganMs = calls.begin(kind);
    clock.advance(ms);
    const outcome = error === undefined ? Promise.resolve() : Promise.reject(error);
    await Promise.allSettled([calls.end(kind, beganMs, outcome)]);
  };
  return { monitor, clock, calls, states, lags, durability, waits, pass, call };
}
