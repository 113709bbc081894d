/** Several workers against a model, with kills, lost answers and steps of the clock. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { must } from '../../src/runtime/base/index.ts';
import * as fc from '../fixtures/properties.ts';
import { QueueWorld } from './queue-world.ts';

const claimMs = 6_000;
const id = fc.constantFrom('a', 'b', 'c', 'd');
const worker = fc.nat(2);
const addition = fc.record({
  type: fc.constant('add'),
  id,
  rerun: fc.boolean(),
  priority: fc.integer({ min: -1, max: 1 }),
  delayMs: fc.constantFrom(0, 0, 700),
  runMs: fc.constantFrom(1, 900, 2.5 * claimMs),
  failures: fc.constantFrom(0, 0, 1, Infinity),
});
const action = fc.oneof(
  { arbitrary: addition, weight: 6 },
  { arbitrary: fc.record({ type: fc.constant('pass'), ms: fc.nat(claimMs) }), weight: 3 },
  fc.record({ type: fc.constant('remove'), id }),
  fc.record({ type: fc.constant('replaceAsOld'), id }),
  fc.record({ type: fc.constant('kill'), worker }),
  fc.record({ type: fc.constant('lose'), worker }),
  fc.record({ type: fc.constant('jump'), ms: fc.constantFrom(-claimMs, claimMs, 3_600_000) }),
);

interface ModelJob {
  readonly runMs: number;
  readonly failures: number;
  readonly dueMs: number;
  runs: number;
  successes: number;
  wasKilled: boolean;
}

class Model {
  readonly world = new QueueWorld();
  readonly jobs: ModelJob[] = [];
  /** By id, the number of the last job that was accepted and not removed. */
  readonly owed = new Map<string, number>();
  /** The ids that 0.3.0 has added, which does not wait for a removed run. */
  readonly mayOverlap = new Set<string>();
  readonly faults: string[] = [];
  readonly processes = [this.spawn(), this.spawn(), this.spawn()];

  spawn() {
    const { faults, work } = this.world.spawn({ claimMs, attemptsMax: 8 });
    const running = new Map<string, ModelJob>();
    const begun: ModelJob[] = [];
    const handle: Parameters<typeof work>[0] = async ({ id, data, skipRetries }) => {
      const job = must(this.jobs[Number(data)], 'a job of the model');
      this.#checkStart(id, job);
      begun.push(job);
      if (running.set(id, job).size > 2) this.faults.push('a worker runs too many jobs');
      const run = ++job.runs;
      await this.world.sleep(job.runMs);
      if (faults.isDead) return;
      running.delete(id);
      if (run > 1) skipRetries();
      if (run <= job.failures) throw new Error('planned');
      job.successes++;
    };
    void work(handle);
    void work(handle);
    return { faults, running, begun };
  }

  #checkStart(id: string, job: ModelJob): void {
    const overlaps = this.processes.some(({ running }) => running.has(id));
    if (overlaps && !this.mayOverlap.has(id)) this.faults.push(`${id} overlaps`);
    if (job.successes > 0 && !job.wasKilled) this.faults.push(`${id} runs after its success`);
    if (this.world.clock.monotonicMs() < job.dueMs) this.faults.push(`${id} runs early`);
  }
}

test('no change is lost, no runs of an id overlap, and nothing is left', async () => {
  const actions = fc.array(action, { minLength: 10, maxLength: 40, size: 'max' });
  const property = fc.property(actions, async (all) => {
    const model = new Model();
    const { world, jobs, owed, processes } = model;
    const isSteady = all.every(({ type }) => type !== 'jump');
    for (const one of all) {
      if (one.type === 'add') {
        const { type, runMs, failures, ...options } = one;
        const { isNew } = await world.queue.add(jobs.length, options);
        if (isNew || one.rerun) owed.set(one.id, jobs.length);
        const dueMs = isNew && isSteady ? world.clock.monotonicMs() + one.delayMs : 0;
        jobs.push({ runMs, failures, dueMs, runs: 0, successes: 0, wasKilled: false });
      } else if (one.type === 'remove') {
        await world.queue.remove(one.id);
        owed.delete(one.id);
      } else if (one.type === 'replaceAsOld') {
        await world.queue.remove(one.id);
        model.mayOverlap.add(one.id);
        owed.set(one.id, jobs.length);
        jobs.push({ runMs: 1, failures: 0, dueMs: 0, runs: 0, successes: 0, wasKilled: false });
        assert.ok(await world.addAsOld(one.id, jobs.length - 1));
      } else if (one.type === 'pass') await world.pass(one.ms);
      else if (one.type === 'jump') {
        // A process that starts after the step cannot notice it.
        await world.pass(0);
        world.clock.jumpWall(one.ms);
        await world.pass(claimMs);
      } else {
        const { faults, begun } = must(processes[one.worker], 'three processes');
        faults.lostAnswers = 1;
        if (one.type === 'lose') continue;
        faults.isDead = true;
        for (const job of begun) job.wasKilled = true;
        processes[one.worker] = model.spawn();
      }
    }
    for (let i = 0; i < 60 && world.parts.slots.size > 0; i++) await world.pass(claimMs);
    const { states, data, slots } = world.parts;
    assert.equal([...model.faults, ...states.keys(), ...data.keys(), ...slots.keys()], []);
    for (const number of owed.values()) {
      const { successes, failures } = must(jobs[number], 'a job of the model');
      const listings = world.failed.filter((job) => job.data === number).length;
      assert.equal([successes > 0, listings], failures === Infinity ? [false, 1] : [true, 0]);
    }
  });
  await fc.assert(property, { numRuns: 100, endOnFailure: true });
});

test.run();
