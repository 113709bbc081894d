/** The common parts of simulations: a scheduler, a trace, a plan of faults, the first failure. */
import { failedAssertions } from '../../src/runtime/base/assert.ts';
import { type Random, seededRandom } from '../../src/runtime/io/index.ts';
import { FaultPlan } from './fault-plan.ts';
import { Scheduler } from './scheduler.ts';
import type { SimulationOptions, SimulationResult } from './simulation-result.ts';
import { Trace } from './trace.ts';

/** Simulations run one after the other. */
let newest: SimulationRun | null = null;
// A failed assertion fails the run, also if its error is caught and dropped.
failedAssertions.subscribe((error) => newest?.fail(error));

export class SimulationRun {
  readonly seed: number;
  readonly random: Random;
  readonly scheduler = new Scheduler();
  readonly trace: Trace;
  readonly plan: FaultPlan;
  #failure: string | null = null;

  constructor({ seed, say, faults }: SimulationOptions) {
    this.seed = seed;
    this.random = seededRandom(seed);
    this.trace = new Trace(say ?? null);
    this.plan = new FaultPlan(this.scheduler, this.random, faults ?? null);
    newest = this;
  }

  get failure(): string | null {
    return this.#failure;
  }

  get hasFailed(): boolean {
    return this.#failure !== null;
  }

  readonly fail = (error: unknown): void => {
    this.#failure ??= error instanceof Error ? (error.stack ?? error.message) : String(error);
  };

  readonly note = (what: string): void => {
    this.trace.note(this.scheduler.nowMs, what);
  };

  /** Records an exception as the failure. */
  guard(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.fail(error);
    }
  }

  /** Lets time pass until there is no reason against it any more. */
  until(livenessMs: number, what: string, whyNot: () => string | null): void {
    const isOver = (): boolean => this.hasFailed || whyNot() === null;
    if (isOver()) return;
    this.scheduler.run(this.scheduler.nowMs + livenessMs, isOver);
    const why = whyNot();
    if (!this.hasFailed && why !== null) throw new Error(`liveness: ${what}: ${why}`);
  }

  /** Lets time pass until some work is done. */
  wait(livenessMs: number, what: string, work: Promise<void>): void {
    let isDone = false;
    work.then(() => {
      isDone = true;
    }, this.fail);
    this.until(livenessMs, what, () => (isDone ? null : 'it does not end'));
  }

  result(swarm: SimulationResult['swarm'], operations: number): SimulationResult {
    newest = null;
    return {
      seed: this.seed,
      swarm,
      events: this.scheduler.count,
      operations,
      hash: this.trace.hash,
      faults: this.plan.count,
      failure: this.#failure,
    };
  }
}
