/** Measures the space that each application takes at this node. */
import type { Applications } from '../../../network/resilience/index.ts';
import { isThemisError, sublevelBounds } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { familyOf, type MetricFamily } from '../../../runtime/telemetry/index.ts';
import { reservedKeysStart } from '../../../storage/state/index.ts';
import type { ApplicationReport, Health } from '../../../store/contract/index.ts';
import { crowds } from '../../../store/health/index.ts';
import type { NodeEngine } from '../../replica/index.ts';
import { Duty, type NodeContext } from '../directory/node-context.ts';

export class ApplicationSpace {
  readonly #node: NodeContext;
  readonly #applications: Applications | undefined;
  readonly #duty: Duty;
  readonly #bytes = new Map<string, number>();
  /** The bytes of all keys at this node, confined or not. */
  #totalBytes = 0;
  /** The last measurement. `dueMs` is the monotonic time of the next. */
  #last = { dueMs: 0, tookMs: 0, leftBytes: 0 };

  constructor(node: NodeContext) {
    this.#node = node;
    this.#applications = node.environment.links.shares?.applications;
    this.#duty = new Duty(node, 'The measurement of applications');
  }

  /** Undefined without applications, to keep reports short. */
  report(): ApplicationReport[] | undefined {
    const { calls: all } = this.#applications ?? {};
    if (all === undefined || all.size === 0) return undefined;
    return Array.from(all, ([sublevel, calls]) => {
      const bytes = this.#bytes.get(sublevel) ?? 0;
      const isCrowding = crowds(bytes, this.#totalBytes, this.#leftBytes);
      return { sublevel, bytes, calls, isCrowding };
    });
  }

  /** The pause between two verdicts. A fast writer must not fill the rest of the disk in it. */
  get verdictPauseMs(): number {
    if (!this.#applications?.calls.size) return limits.healthPollMs;
    const lastsMs = Math.ceil(this.#leftBytes / limits.applicationBytesPerMs);
    return Math.min(limits.healthPollMs, Math.max(lastsMs, limits.healthPollMs / 5));
  }

  get #leftBytes(): number {
    return this.#node.engine?.running?.room?.disk.spaceLeft ?? Number.POSITIVE_INFINITY;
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
    if (this.verdictPauseMs < limits.healthPollMs) this.poll();
  }

  poll(): void {
    const { readyEngine: engine, environment } = this.#node;
    const sublevels = [...(this.#applications?.calls.keys() ?? [])];
    const beganMs = environment.clock.monotonicMs();
    const [last, leftBytes] = [this.#last, this.#leftBytes];
    const hasMoved = Math.abs(leftBytes - last.leftBytes) > last.leftBytes / 8;
    if (engine === null || sublevels.length === 0 || (beganMs < last.dueMs && !hasMoved)) return;
    this.#duty.run(async () => {
      this.#totalBytes = await bytesOf(engine, [new Uint8Array(0), reservedKeysStart]);
      for (const sublevel of sublevels) {
        const { prefix, end } = sublevelBounds(sublevel);
        const bounds = [Buffer.from(prefix, 'latin1'), Buffer.from(end, 'latin1')] as const;
        this.#bytes.set(sublevel, await bytesOf(engine, bounds));
      }
      const nowMs = environment.clock.monotonicMs();
      const tookMs = nowMs - beganMs;
      // One slow measurement shows a busy host, not a large store.
      const dueMs = nowMs + limits.applicationPauseFactor * Math.min(tookMs, last.tookMs);
      this.#last = { dueMs, tookMs, leftBytes };
    });
  }
}

async function bytesOf(
  engine: NodeEngine,
  bounds: readonly [Uint8Array, Uint8Array],
): Promise<number> {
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
