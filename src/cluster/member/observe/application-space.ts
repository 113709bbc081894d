/** Measures the space that each application takes at this node. */
import type { Applications } from '../../../network/resilience/index.js';
import { isThemisError, sublevelBounds } from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';
import { familyOf, type MetricFamily } from '../../../runtime/telemetry/index.js';
import type { ApplicationReport, Health } from '../../../store/contract/index.js';
import type { NodeEngine } from '../../replica/index.js';
import { Duty, type NodeContext } from '../directory/node-context.js';

export class ApplicationSpace {
  readonly #node: NodeContext;
  readonly #applications: Applications | undefined;
  readonly #duty: Duty;
  readonly #bytes = new Map<string, number>();
  /** Monotonic time of the next measurement. */
  #dueMs = 0;

  constructor(node: NodeContext) {
    this.#node = node;
    this.#applications = node.environment.links.shares?.applications;
    this.#duty = new Duty(node, 'The measurement of applications');
  }

  /** Undefined without applications, to keep reports short. */
  report(): ApplicationReport[] | undefined {
    const { calls: all } = this.#applications ?? {};
    if (all === undefined || all.size === 0) return undefined;
    const leftBytes = this.#node.engine?.running?.room?.disk.spaceLeft ?? Number.POSITIVE_INFINITY;
    return Array.from(all, ([sublevel, calls]) => {
      const bytes = this.#bytes.get(sublevel) ?? 0;
      const isCrowding = bytes > limits.applicationRoomFactor * leftBytes;
      return { sublevel, bytes, calls, isCrowding };
    });
  }

  families(): MetricFamily[] {
    const family = (name: string, field: 'bytes' | 'calls', help: string) => {
      const series = (this.report() ?? []).map((one) => {
        return [{ sublevel: one.sublevel }, one[field]] as const;
      });
      return familyOf(name, help, series);
    };
    return [
      family('themis_application_bytes', 'bytes', 'Space of a confined sublevel at this node.'),
      family('themis_application_calls_total', 'calls', 'Calls of its clients at this node.'),
    ];
  }

  /** Adopts a verdict. It also lists the applications whose clients call only other nodes. */
  judged({ applications: all = [] }: Health): void {
    const own = this.#applications;
    if (own === undefined) return;
    for (const { sublevel } of all) own.add(sublevel);
    own.refused = all.flatMap(({ sublevel, isRefused }) => (isRefused ? sublevel : []));
  }

  poll(): void {
    const { readyEngine: engine, environment } = this.#node;
    const sublevels = [...(this.#applications?.calls.keys() ?? [])];
    const beganMs = environment.clock.monotonicMs();
    if (engine === null || sublevels.length === 0 || beganMs < this.#dueMs) return;
    this.#duty.run(async () => {
      for (const sublevel of sublevels) this.#bytes.set(sublevel, await bytesOf(engine, sublevel));
      const nowMs = environment.clock.monotonicMs();
      this.#dueMs = nowMs + limits.applicationPauseFactor * (nowMs - beganMs);
    });
  }
}

async function bytesOf(engine: NodeEngine, sublevel: string): Promise<number> {
  const { prefix, end } = sublevelBounds(sublevel);
  const bounds = [Buffer.from(prefix, 'latin1'), Buffer.from(end, 'latin1')] as const;
  let bytes = 0;
  for (const { group, voters } of engine.openGroups()) {
    const space = group === 0 ? undefined : engine.node.hosts[group]?.replica?.store.space;
    if (space === undefined) continue;
    try {
      const { stateBytes, largeBytes } = await space.sizeOf(...bounds);
      bytes += await space.withMemtable(...bounds, stateBytes);
      // Fragments are spread over all nodes, and each voter of a shard counts the same values.
      bytes += Math.round(largeBytes / Math.max(1, voters.length));
    } catch (error) {
      // A replica that is closed or damaged has a finding of its own.
      if (!isThemisError(error)) throw error;
    }
  }
  return bytes;
}
