/**
 * Carries out the plan of power-plan.ts at the metadata leader. One attempt:
 *
 *   1  commit `started`, which proves the quorum and counts for the rate limit
 *   2  the agent's `off`, then its `status`, which must say off; the node must still be silent
 *   3  commit `confirmed` together with the state LOST and a spare; or `failed`
 *
 * After a crash between these steps the next leader repeats the attempt. The node keeps its
 * incarnation: consensus is safe while it runs, so an agent that lies costs a rebuild at most.
 */

import {
  type Introduction,
  inState,
  type PowerOffRecord,
  type Topology,
  type TopologyUpdate,
} from '../../../protocols/metadata/index.ts';
import { assert, isThemisError, must, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { EventRecorder } from '../../../runtime/events/index.ts';
import type { Clock } from '../../../runtime/io/index.ts';
import type { Counter, MetricsArena } from '../../../runtime/telemetry/index.ts';
import type { FenceAgent } from './fence-agent.ts';
import {
  isSilent,
  noPowerState,
  type PowerEffect,
  type PowerView,
  recentPowerOffs,
  stepPower,
  whyNotPowerOff,
} from './power-plan.ts';
import { withSpareFor } from './spares.ts';

export interface PowerPolicy {
  readonly agent: Pick<FenceAgent, 'name' | 'inputFor' | 'call'>;
  /** Silence after which a node is powered off, and the pause between attempts. */
  readonly afterMs: number;
  /** The agent is only asked for the status. */
  readonly isDryRun: boolean;
}

export interface PowerSwitchDeps {
  readonly policy: PowerPolicy;
  readonly clock: Clock;
  /** Both calls throw THEMIS_NOT_LEADER unless a majority confirms this node as the leader. */
  readonly directory: {
    read(): Promise<Topology>;
    write(updateOf: (known: Topology) => TopologyUpdate): Promise<void>;
  };
  readonly answers: () => readonly Introduction[];
  /** By node: whether it was serving at its last introduction. */
  readonly wasServing: ReadonlyMap<number, boolean>;
  readonly events: EventRecorder;
  readonly audit: (what: string, outcome: string) => void;
  readonly counters: PowerCounters;
  /** Stops the node. Called for every error that is not a ThemisError. */
  readonly failed: (error: unknown) => void;
}

const steps = {
  refused: { level: 'warn', audited: 'FAILED_PRECONDITION' },
  'dry run': { level: 'warn', audited: 'DRY_RUN' },
  started: { level: 'warn', audited: 'STARTED' },
  failed: { level: 'error', audited: 'ABORTED' },
  confirmed: { level: 'warn', audited: 'OK' },
} as const;

type PowerStep = keyof typeof steps;
export type PowerCounters = ReadonlyMap<PowerStep, Counter>;

export function definePowerCounters(arena: MetricsArena): PowerCounters {
  const help = 'Decisions of this node to power off a silent one, by their outcome.';
  return new Map(
    (['confirmed', 'failed', 'refused', 'dry run'] as const).map((step) => {
      const labels = { outcome: step.replace(' ', '_') };
      return [step, arena.counter('themis_power_offs_total', help, labels)];
    }),
  );
}

/** Invariants: one attempt runs at a time, and `off` is sent only after `started` has committed. */
export class PowerSwitch {
  readonly #deps: PowerSwitchDeps;
  /** The last refusal or dry run of each silent node, which is reported once. */
  readonly #reported = new Map<number, string>();
  #state = noPowerState;
  #attempt: { readonly node: number; readonly cancel: AbortController } | null = null;
  #isPolling = false;

  constructor(deps: PowerSwitchDeps) {
    this.#deps = deps;
  }

  /** Call it once per gossip round, on every node. */
  poll(): void {
    if (this.#isPolling) return;
    this.#isPolling = true;
    void this.#step()
      .catch((error: unknown) => {
        this.cancel('this node no longer leads the metadata shard');
        if (!isThemisError(error)) this.#deps.failed(error);
      })
      .finally(() => {
        this.#isPolling = false;
      });
  }

  /** Kills the agent, if one runs, and drops all observations. */
  cancel(why: string): void {
    this.#state = noPowerState;
    this.#reported.clear();
    this.#attempt?.cancel.abort(why);
  }

  async #step(): Promise<void> {
    const view = this.#viewOf(await this.#deps.directory.read());
    const effects: PowerEffect[] = [];
    this.#state = stepPower(this.#state, view, this.#deps.policy.afterMs, effects);
    const { silences } = this.#state;
    for (const node of this.#reported.keys()) if (!silences.has(node)) this.#reported.delete(node);
    if (this.#attempt !== null && !silences.has(this.#attempt.node)) {
      const isBack = !isSilent(this.#attempt.node, view.answers);
      this.#attempt.cancel.abort(isBack ? 'it answers again' : 'the cluster has changed meanwhile');
    }
    for (const effect of effects) {
      if (effect.kind === 'refused') this.#refuse(effect.node, effect.why);
      else {
        assert(this.#attempt === null, 'one attempt runs at a time');
        void this.#run(effect, view.topology);
      }
    }
  }

  async #run(effect: PowerOff, topology: Topology): Promise<void> {
    const { policy, failed } = this.#deps;
    const { node } = effect;
    const cancel = new AbortController();
    this.#attempt = { node, cancel };
    try {
      const target = topology.nodes.find((record) => record.node === node);
      const input = await policy.agent.inputFor(must(target, 'it is listed'), topology.nodes);
      if (policy.isDryRun) await this.#rehearse(node, input, cancel.signal);
      else await this.#powerOff(effect, input, cancel.signal);
    } catch (error) {
      if (isThemisError(error)) this.#refuse(node, error.message.replace(/\.$/, ''));
      else failed(error);
    } finally {
      this.#attempt = null;
    }
  }

  async #rehearse(node: number, input: string, signal: AbortSignal): Promise<void> {
    const { agent } = this.#deps.policy;
    const answer = await agent.call('status', input, signal);
    const found =
      answer.kind === 'failed'
        ? answer.why
        : `${agent.name} reports it ${answer.isOff ? 'off' : 'on'}`;
    this.#reportOnce('dry run', node, `Dry run: node ${node} would be powered off; ${found}.`);
  }

  /** Throws only before the agent is called. */
  async #powerOff({ node, silentMs }: PowerOff, input: string, signal: AbortSignal): Promise<void> {
    const { policy, clock } = this.#deps;
    const beganMs = clock.monotonicMs();
    const attempt = await this.#begin(node);
    const silence = `has been silent for ${Math.round(silentMs / 1000)} s`;
    this.#report('started', node, `Node ${node} ${silence}; ${policy.agent.name} powers it off.`);
    const isLate = clock.monotonicMs() - beganMs > limits.observationGapMs;
    const why = isLate ? 'the decision is too old' : await this.#switchOff(node, input, signal);
    if (why === null) this.#report('confirmed', node, `Node ${node} is confirmed off.`);
    else this.#report('failed', node, `Node ${node} is not confirmed off: ${why}.`);
    await this.#end({ ...attempt, outcome: why === null ? 'confirmed' : 'failed' });
  }

  async #begin(node: number): Promise<PowerOffRecord> {
    const atMs = Math.floor(this.#deps.clock.wallMs());
    const attempt = { node, atMs, outcome: 'started' } as const;
    await this.#deps.directory.write((known) => {
      const why = whyNotPowerOff(node, this.#viewOf(known));
      if (why !== null) throw new ThemisError('THEMIS_FENCE_REFUSED', why);
      return { powerOffs: [...recentPowerOffs(known, atMs), attempt] };
    });
    return attempt;
  }

  /** Null when the node is off; otherwise the reason. */
  async #switchOff(node: number, input: string, signal: AbortSignal): Promise<string | null> {
    const { policy, answers } = this.#deps;
    for (const action of ['off', 'status'] as const) {
      if (!isSilent(node, answers())) return 'it answers again';
      const answer = await policy.agent.call(action, input, signal);
      if (answer.kind === 'failed') return answer.why;
      if (!answer.isOff) return `${policy.agent.name} reported success, but its status is on`;
    }
    return isSilent(node, answers()) ? null : 'it answers again';
  }

  async #end(attempt: PowerOffRecord): Promise<void> {
    const { directory, answers } = this.#deps;
    try {
      await directory.write((known) => {
        const powerOffs = (known.powerOffs ?? []).map((one) => {
          return one.node === attempt.node && one.atMs === attempt.atMs ? attempt : one;
        });
        if (attempt.outcome !== 'confirmed') return { powerOffs };
        const lost = known.nodes
          .filter(({ node, state }) => node === attempt.node && state === 'ACTIVE')
          .map((record) => inState(record, 'LOST'));
        return { powerOffs, nodes: withSpareFor(lost, known, answers()) };
      });
    } catch (error) {
      // The next leader finds the attempt open, and repeats it.
      if (!isThemisError(error)) throw error;
    }
  }

  #viewOf(topology: Topology): PowerView {
    const { clock, answers, wasServing } = this.#deps;
    const times = { nowMs: clock.monotonicMs(), wallMs: clock.wallMs() };
    return { ...times, topology, answers: answers(), wasServing, isBusy: this.#attempt !== null };
  }

  #refuse(node: number, why: string): void {
    this.#reportOnce('refused', node, `Node ${node} is silent, and is not powered off: ${why}.`);
  }

  #reportOnce(step: PowerStep, node: number, message: string): void {
    if (this.#reported.get(node) !== message) this.#report(step, node, message);
    this.#reported.set(node, message);
  }

  #report(step: PowerStep, peer: number, message: string): void {
    const { events, audit, counters, policy } = this.#deps;
    const { level, audited } = steps[step];
    events.record(level, `power-off ${step}`, message, { peer, agent: policy.agent.name });
    audit(`power off node ${peer} by ${policy.agent.name}`, audited);
    counters.get(step)?.inc();
  }
}

type PowerOff = Extract<PowerEffect, { kind: 'power off' }>;
