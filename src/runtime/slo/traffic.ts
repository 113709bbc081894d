/** Why a store is slow: its nodes, slow calls, keys and clients, from the nodes' observations. */
import { limits } from '../config/index.ts';
import { busiestOf, type CallRates } from './busiest.ts';
import type { SlowCall } from './call-sampler.ts';
import type { Measurements, SloQuestion } from './observation.ts';
import { Tally } from './tally.ts';
import { type NodeUsage, nodeUsage } from './usage.ts';

export interface BusyKey extends CallRates {
  /** Printable text; `\xNN` stands for one byte. Cut after 128 bytes. */
  readonly key: string;
}

export interface BusyClient extends CallRates {
  /** The name in its certificate, and its host. */
  readonly client: string;
}

export interface TrafficReport {
  /** Over the last minute. An embedded store is node 0. */
  readonly nodes: readonly NodeUsage[];
  /** Calls above the 99th percentile of their objective, the newest first. */
  readonly slowCalls: readonly SlowCall[];
  /** Estimates over the last 30 to 60 seconds, the busiest first. */
  readonly keys: readonly BusyKey[];
  /** Like `keys`; empty for an embedded store. */
  readonly clients: readonly BusyClient[];
  /** One sentence for each process whose calls are missing. */
  readonly warnings: readonly string[];
}

export const trafficQuestion: SloQuestion = { sums: [60], slotSeconds: 0, withCalls: true };

/** Takes the answers to `trafficQuestion`. */
export function trafficReport({ answers, silent }: Measurements): TrafficReport {
  const sampled = answers.flatMap(({ calls }) => calls ?? []);
  const slow = sampled.flatMap((one) => one.slow).reverse();
  // Calls that a node makes itself are those of its gRPC callers.
  const clients = answers.flatMap(({ node, calls }) => {
    return calls?.clients.map(([name, rates]) => [name || `node ${node}`, rates] as const) ?? [];
  });
  return {
    nodes: answers.map(({ node, sums }) => nodeUsage(node, Tally.of(sums[0] ?? []))),
    slowCalls: slow.sort((a, b) => b.atMs - a.atMs).slice(0, limits.slowCallsMax),
    keys: busiestOf(sampled.flatMap(({ keys }) => keys)).map(([key, one]) => ({ key, ...one })),
    clients: busiestOf(clients).map(([client, rates]) => ({ client, ...rates })),
    warnings: silent.map(({ node, message }) => `Node ${node}: ${message}`),
  };
}
