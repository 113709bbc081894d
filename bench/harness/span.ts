/**
 * Resource use of the process and the machine over a span: CPU time, memory, and the cores that
 * other programs used meanwhile, which a figure from a shared machine needs for context.
 */
import fs from 'node:fs';
import os from 'node:os';
import { performance } from 'node:perf_hooks';

/** Unit of the processor times that Linux reports. */
const tickMs = 10;

export interface SpanResult {
  readonly elapsedMs: number;
  /** User and system time of all threads of this process. */
  readonly cpuMs: number;
  readonly rssBytes: number;
  /** Cores used by other processes on average, null where /proc/stat does not exist. */
  readonly otherCores: number | null;
}

/** Started once, stopped once; stopping before the start gives an empty span. */
export class Span {
  readonly #servers: readonly number[];
  #startedAt: number | null = null;
  #cpuAtStart = 0;
  #busyAtStart: number | null = null;
  #result: SpanResult | null = null;

  /** `servers`: other processes whose processor time counts towards the measurement. */
  constructor(servers: readonly number[] = []) {
    this.#servers = servers;
  }

  start(): void {
    this.#busyAtStart = machineBusyMs();
    this.#cpuAtStart = this.#cpuMs();
    this.#startedAt = performance.now();
  }

  stop(): void {
    if (this.#result !== null) return;
    const elapsedMs = this.#startedAt === null ? 0 : performance.now() - this.#startedAt;
    const cpuMs = this.#startedAt === null ? 0 : this.#cpuMs() - this.#cpuAtStart;
    const busy = machineBusyMs();
    const otherCores =
      busy === null || this.#busyAtStart === null || elapsedMs < 100
        ? null
        : Math.max(0, (busy - this.#busyAtStart - cpuMs) / elapsedMs);
    this.#result = { elapsedMs, cpuMs, rssBytes: process.memoryUsage.rss(), otherCores };
  }

  result(): SpanResult {
    this.stop();
    return this.#result ?? { elapsedMs: 0, cpuMs: 0, rssBytes: 0, otherCores: null };
  }

  #cpuMs(): number {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1000 + (this.#servers.length === 0 ? 0 : processorMs(this.#servers));
  }
}

/** Processor time of processes since their start; NaN where the system does not report it. */
export function processorMs(pids: readonly number[]): number {
  if (os.platform() !== 'linux') return Number.NaN;
  return pids.reduce((sum, pid) => {
    const stat = fs.readFileSync(`/proc/${pid}/stat`, 'latin1');
    // The name in parentheses may contain spaces; user and system ticks are fields 14 and 15.
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    return sum + (Number(fields[11]) + Number(fields[12])) * tickMs;
  }, 0);
}

/** Time that all cores together spent not idle since boot, in milliseconds. */
function machineBusyMs(): number | null {
  if (os.platform() !== 'linux') return null;
  const line = fs.readFileSync('/proc/stat', 'latin1').split('\n', 1)[0] ?? '';
  const ticks = line.trim().split(/\s+/).slice(1).map(Number);
  // user nice system idle iowait irq softirq steal
  const busy = ticks
    .slice(0, 8)
    .reduce((sum, value, i) => (i === 3 || i === 4 ? sum : sum + value), 0);
  return busy * tickMs;
}
