/**
 * The probe of a node: it writes and reads one reserved key in each shard, through the router that
 * serves clients, so that an idle cluster that is down burns its error budget.
 * Each round probes shard 1, the shards that seem to be down, and a few others in rotation. An idle
 * node skips the rotation in most rounds. The values in shard 1 record downtimes: see Absences.
 */

import { groupOf, type SlotMap, slotOf } from '../../../protocols/metadata/index.ts';
import { assert, must } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { RunDeadline } from '../../../runtime/io/index.ts';
import type { ProbedStates, ShardStates } from '../../../runtime/slo/index.ts';
import { probeKeysStart } from '../../../storage/state/index.ts';
import type { NodeEngine } from '../../replica/index.ts';
import type { NodeContext } from '../directory/node-context.ts';
import { Absences, type ProbeRecord } from './absences.ts';

/** Invariant: a shard has at most one probe in flight. */
export class ShardProbe {
  readonly #node: NodeContext;
  readonly #engine: NodeEngine;
  /** When the probes began (monotonic). */
  readonly #startedMs: number;
  /** This start bootstraps or joins the cluster; it is no restart. */
  readonly #isNew: boolean;
  /** Groups with a probe in flight. */
  readonly #pending = new Set<number>();
  /** Groups whose last probe failed. */
  #failed: ReadonlySet<number> = new Set();
  #rotations = 0;
  /** Rounds since the last rotation. */
  #calmRounds = 0;
  #keys: { readonly slots: SlotMap; readonly byGroup: Map<number, Buffer> } | null = null;
  readonly #absences: Absences;

  constructor(node: NodeContext, engine: NodeEngine) {
    this.#node = node;
    this.#engine = engine;
    const { record, environment } = node;
    const { monitor } = engine;
    this.#startedMs = environment.clock.monotonicMs();
    this.#isNew = record.membership.phase !== 'member';
    this.#absences = new Absences({
      clock: environment.clock,
      node: () => record.membership.self.node,
      intervalMs: monitor.objectives.probeSeconds * 1000,
      startedMs: this.#startedMs,
      standstill: () => monitor.standstill,
      found: (fromMs, toMs) => {
        void monitor.addOutage(record.membership.slots?.shards.map(groupOf) ?? [], fromMs, toMs);
      },
    });
  }

  /** One round: whether each shard works. Empty if nothing counts yet; null if it cannot probe. */
  readonly run = async (): Promise<ProbedStates | null> => {
    const { record, phase, environment } = this.#node;
    const { slots, self, phase: stage } = record.membership;
    // Objectives do not apply yet while the cluster bootstraps or this node joins.
    if (stage !== 'member' || (this.#isNew && phase === 'starting')) return new Map();
    // A node that has just started knows no leaders, although the cluster may have some.
    const isLate = environment.clock.monotonicMs() - this.#startedMs > limits.leaderWaitMs;
    if (phase === 'starting' || slots === null) return isLate ? null : new Map();
    if (phase === 'stopped') return new Map();
    if (this.#keys?.slots !== slots)
      this.#keys = { slots, byGroup: this.#keysOf(self.node, slots) };
    const keys = this.#keys.byGroup;
    const judged = this.#engine.health()?.groups ?? [];
    const states = new Map(
      judged.flatMap(({ group, isWritable }) =>
        keys.has(group) ? [[group, isWritable] as const] : [],
      ),
    );
    const chosen = this.#choose([...keys.keys()], states, self.node);
    for (const group of chosen) states.set(group, false);
    const probes = [...keys]
      .filter(([group]) => chosen.has(group))
      .map(async ([group, key]) => {
        if (!this.#pending.has(group)) states.set(group, await this.#probe(group, key, slots));
      });
    const waitMs = Math.min(limits.sloProbeMs, this.#engine.monitor.objectives.probeSeconds * 900);
    await new Promise<void>((resolve) => {
      const deadline = new RunDeadline(environment.timers, waitMs, resolve);
      void Promise.all(probes).then(() => {
        deadline.cancel();
        resolve();
      });
    });
    // Probes that this node's own stop has aborted say nothing about the shards.
    if (this.#node.phase === 'stopped') return new Map();
    this.#failed = new Set([...chosen].filter((group) => states.get(group) !== true));
    if (chosen.size === keys.size) return new Map(states);
    return Object.assign(new Map(states), { probed: chosen });
  };

  /** The shards to probe. `writable` comes from the last health, and covers the other shards. */
  #choose(groups: readonly number[], writable: ShardStates, node: number): Set<number> {
    const doubted = new Set([...this.#failed, ...groups.filter((one) => !writable.get(one))]);
    const chosen = new Set([1, ...[...doubted].slice(0, limits.sloDoubtedShardsMax)]);
    if (this.#node.isCalm && ++this.#calmRounds < limits.sloCalmRotationRounds) return chosen;
    this.#calmRounds = 0;
    const others = groups.filter((group) => group !== 1);
    const count = Math.min(others.length, limits.sloRotatedShards);
    const first = (node + this.#rotations++) * count;
    for (let at = first; at < first + count; at++) {
      chosen.add(must(others[at % others.length], 'an index is in range'));
    }
    return chosen;
  }

  async #probe(group: number, key: Buffer, slots: SlotMap): Promise<boolean> {
    const { clock } = this.#node.environment;
    assert(!this.#pending.has(group), 'a shard has one probe in flight');
    this.#pending.add(group);
    try {
      // Only shard 1 holds absences, so that the other probes do not depend on it.
      const record =
        group === 1
          ? await this.#absences.next(() => this.#records(slots))
          : { lastMs: Math.round(clock.wallMs()) };
      const value = Buffer.from(JSON.stringify(record));
      await this.#node.store().put(key, value);
      return (await this.#node.store().get(key))?.equals(value) === true;
    } catch {
      return false; // Every error is a failed probe.
    } finally {
      this.#pending.delete(group);
    }
  }

  async #records(slots: SlotMap): Promise<Map<number, ProbeRecord | null>> {
    const records = this.#node.record.membership.nodes.map(async ({ node }) => {
      const key = must(this.#keysOf(node, slots).get(1), 'shard 1 has slots');
      const value = await this.#node.store().get(key);
      return [node, JSON.parse(value?.toString() ?? 'null') as ProbeRecord | null] as const;
    });
    return new Map(await Promise.all(records));
  }

  /** Finds a probe key of `node` in each group by trial. Keys hash evenly, so that ends soon. */
  #keysOf(node: number, slots: SlotMap): Map<number, Buffer> {
    const keys = new Map<number, Buffer>();
    for (let n = 0; keys.size < slots.shards.length; n++) {
      const key = Buffer.concat([probeKeysStart, Buffer.from(`${node}/${n}`)]);
      const group = groupOf(slots.ownerOf(slotOf(key, this.#engine.kernel)));
      if (!keys.has(group)) keys.set(group, key);
    }
    return keys;
  }
}
