/**
 * Powering nodes off, under seeded faults: crashes, clean stops, partial partitions, paused and
 * crashed leaders, failing commits, and agents that fail, hang or lie. The world judges each `off`.
 * `THEMIS_POWER_SEEDS` sets how many seeds are tried.
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { FenceAgent } from '../../../../src/cluster/member/failover/fence-agent.ts';
import { PowerSwitch } from '../../../../src/cluster/member/failover/power-switch.ts';
import type {
  Introduction,
  Topology,
  TopologyUpdate,
} from '../../../../src/protocols/metadata/index.ts';
import { ThemisError } from '../../../../src/runtime/base/index.ts';
import { limits } from '../../../../src/runtime/config/index.ts';
import {
  nodeBackgroundFiles,
  type ProgramEnd,
  seededRandom,
} from '../../../../src/runtime/io/index.ts';
import { ManualClock, memoryTimers } from '../../../doubles/index.ts';
import { answersOf, clusterOf, withNodes } from './views.ts';

const seeds = Number(process.env['THEMIS_POWER_SEEDS'] ?? 40);
const afterMs = 5_000;
const moods = ['honest', 'fails', 'hangs', 'lies on off', 'lies always'] as const;
/** `hidden`: the leader does not reach it, and the others do. */
const conditions = ['up', 'up', 'up', 'crashed', 'stopped', 'hidden'] as const;

/** Node 1 leads the metadata shard; node 6 is a spare. */
class PowerWorld {
  readonly clock = new ManualClock();
  readonly log: string[] = [];
  readonly faults: string[] = [];
  readonly offs: { node: number; atMs: number }[] = [];
  readonly #nodes = new Map<number, { is: (typeof conditions)[number]; sinceMs: number }>();
  readonly #poweredOff = new Set<number>();
  topology = clusterOf(5, ['default']);
  mood: (typeof moods)[number] = 'honest';
  /** Commits until the leader crashes; the last one may or may not take effect. */
  crashAt = { commits: Number.POSITIVE_INFINITY, isApplied: false };
  #wasServing = new Map<number, boolean>();
  #switch: PowerSwitch;
  readonly #isDryRun: boolean;

  constructor(isDryRun = false) {
    this.#isDryRun = isDryRun;
    this.#switch = this.#newSwitch();
  }

  set(node: number, is: (typeof conditions)[number]): void {
    const before = this.#conditionOf(node);
    const isDown = (one: string): boolean => one === 'crashed' || one === 'stopped';
    if (isDown(before) && is !== 'up') return;
    if (before !== 'up' && is === 'stopped') return;
    if (is === 'stopped') this.#wasServing.set(node, false);
    this.#poweredOff.delete(node);
    this.#nodes.set(node, { is, sinceMs: this.clock.monotonicMs() });
  }

  restartLeader(): void {
    this.#switch.cancel('it has crashed');
    this.#wasServing = new Map();
    this.#switch = this.#newSwitch();
  }

  async pass(seconds: number): Promise<void> {
    for (let i = 0; i < seconds; i++) {
      for (const node of this.#those('up')) this.#wasServing.set(node, true);
      this.#switch.poll();
      await new Promise(setImmediate);
      this.clock.advance(1_000);
    }
  }

  #conditionOf(node: number): string {
    return this.#nodes.get(node)?.is ?? 'up';
  }

  #those(...wanted: string[]): number[] {
    return [1, 2, 3, 4, 5, 6].filter((node) => wanted.includes(this.#conditionOf(node)));
  }

  #answers(): Introduction[] {
    const all = answersOf(this.topology, this.#those('up', 'hidden'));
    return all.flatMap((one) => {
      const node = one.membership?.self.node ?? 0;
      if (this.#conditionOf(node) === 'hidden') return [];
      return node === 1 ? { ...one, heard: this.#those('up') } : one;
    });
  }

  #newSwitch(): PowerSwitch {
    const wasServing = this.#wasServing;
    const read = async (): Promise<Topology> => {
      const hasQuorum = this.#those('up').filter((node) => node <= 5).length >= 3;
      if (hasQuorum && wasServing === this.#wasServing) return this.topology;
      throw new ThemisError('THEMIS_NOT_LEADER', 'no quorum');
    };
    const write = async (updateOf: (known: Topology) => TopologyUpdate): Promise<void> => {
      const update = updateOf(await read());
      const isCrash = --this.crashAt.commits === 0;
      if (!isCrash || this.crashAt.isApplied) this.#apply(update);
      if (!isCrash) return;
      this.restartLeader();
      throw new ThemisError('THEMIS_OUTCOME_UNKNOWN', 'crashed');
    };
    const agent = new FenceAgent({
      name: 'agent',
      run: (input, signal) => this.#run(input, signal),
      optionsPath: null,
      files: nodeBackgroundFiles(),
      timers: memoryTimers(this.clock),
      timeoutMs: 8_000,
    });
    return new PowerSwitch({
      policy: { agent, afterMs, isDryRun: this.#isDryRun },
      clock: this.clock,
      directory: { read, write },
      answers: () => this.#answers(),
      wasServing,
      events: { record: (_, event, message) => this.log.push(`${event}: ${message}`) },
      audit: () => undefined,
      counters: new Map(),
      failed: (error) => this.faults.push(String(error)),
    });
  }

  #apply({ nodes = [], powerOffs = [] }: TopologyUpdate): void {
    for (const { node, state } of nodes) {
      const isOff = this.#poweredOff.has(node) || this.mood === 'lies always';
      const isRight = isOff && this.#conditionOf(node) === 'crashed';
      if (state === 'LOST' && !isRight) this.faults.push(`node ${node} is lost, and not off`);
    }
    this.topology = { ...withNodes(this.topology, nodes), powerOffs };
  }

  async #run(input: string, signal: AbortSignal): Promise<ProgramEnd> {
    const node = Number(/plug=db-(\d)/.exec(input)?.[1]);
    const isOff = input.startsWith('action=off\n');
    if (isOff) this.#judge(node);
    if (this.mood === 'hangs') {
      await new Promise((resolve) => signal.addEventListener('abort', resolve));
      return { kind: 'failed', why: 'was killed' };
    }
    if (this.mood === 'fails') return { kind: 'exited', code: 1, output: 'no route' };
    if (isOff && this.mood === 'honest') this.#poweredOff.add(node);
    const seemsOff = this.#poweredOff.has(node) || this.mood === 'lies always';
    return { kind: 'exited', code: !isOff && seemsOff ? 2 : 0, output: '' };
  }

  #judge(node: number): void {
    const atMs = this.clock.monotonicMs();
    const { is, sinceMs } = this.#nodes.get(node) ?? { is: 'up', sinceMs: 0 };
    const up = this.#those('up');
    const within = (ms: number) => this.offs.filter((off) => atMs - off.atMs < ms);
    const own = within(limits.powerOffWindowMs).filter((off) => off.node === node);
    const rules = {
      [`it is ${is}`]: is === 'crashed',
      'too early': atMs - sinceMs >= afterMs,
      'a shard needs it': this.topology.shards.every(({ members }) => {
        const left = members.filter((member) => up.includes(member));
        return !members.includes(node) || 2 * left.length > members.length;
      }),
      'too often': own.length < limits.powerOffsMax,
      'a storm': within(limits.powerOffGapMs).every((off) => off.node === node),
      'not committed': this.topology.powerOffs?.at(-1)?.outcome === 'started',
    };
    for (const [fault, holds] of Object.entries(rules)) {
      if (!holds) this.faults.push(`off for node ${node} at ${atMs}: ${fault}`);
    }
    this.offs.push({ node, atMs });
  }
}

async function afterCrash(world: PowerWorld): Promise<string> {
  await world.pass(1);
  world.set(3, 'crashed');
  await world.pass(70);
  assert.equal(world.faults, []);
  const { nodes } = world.topology;
  return `${world.offs.length} ${nodes[2]?.state} ${nodes[5]?.state}`;
}

test('a node is lost only when it is confirmed off; a failure is tried three times', async () => {
  const expected = {
    honest: ['1 LOST ACTIVE', /confirmed: Node 3 is confirmed off/],
    fails: ['3 ACTIVE JOINING', /agent \(off\) exited with 1: no route.*3 attempts/s],
    hangs: ['3 ACTIVE JOINING', /agent \(off\) did not end within 8 s/],
    'lies on off': ['3 ACTIVE JOINING', /reported success, but its status is on/],
  } as const;
  for (const [mood, [outcome, events]] of Object.entries(expected)) {
    const world = new PowerWorld();
    world.mood = mood as keyof typeof expected;
    assert.is(await afterCrash(world), outcome, mood);
    assert.match(world.log.join('\n'), events);
  }
});

test('a dry run reports once, and changes nothing', async () => {
  const world = new PowerWorld(true);
  assert.is(await afterCrash(world), '0 ACTIVE JOINING');
  assert.equal(world.log, [
    'power-off dry run: Dry run: node 3 would be powered off; agent reports it on.',
  ]);
  assert.is(world.topology.powerOffs, undefined);
});

test('the next leader completes an attempt that a crash has interrupted', async () => {
  const crashes = [
    [1, false, '0 ACTIVE JOINING'],
    [1, true, '1 LOST ACTIVE'],
    [2, false, '2 LOST ACTIVE'],
    [2, true, '1 LOST ACTIVE'],
  ] as const;
  for (const [commits, isApplied, outcome] of crashes) {
    const world = new PowerWorld();
    world.crashAt = { commits, isApplied };
    assert.is(await afterCrash(world), outcome, `commit ${commits}, ${isApplied}`);
  }
});

test('an agent is killed when its node answers again', async () => {
  const world = new PowerWorld();
  world.mood = 'hangs';
  await world.pass(1);
  world.set(3, 'crashed');
  await world.pass(7);
  world.set(3, 'up');
  await world.pass(1);
  assert.is(world.log.at(-1), 'power-off failed: Node 3 is not confirmed off: it answers again.');
});

test('the time in which the leader was paused is no silence of others', async () => {
  const world = new PowerWorld();
  await world.pass(1);
  world.set(3, 'crashed');
  await world.pass(1);
  world.clock.advance(60_000);
  await world.pass(5);
  assert.is(world.offs.length, 0);
  await world.pass(1);
  assert.is(world.offs.length, 1);
});

test('no node is powered off by mistake', async () => {
  let offs = 0;
  for (let seed = 1; seed <= seeds; seed++) {
    const random = seededRandom(seed).stream('faults');
    const pick = <T>(all: readonly T[]): T => all[random.below(all.length)] as T;
    const world = new PowerWorld();
    for (let round = 0; round < 50; round++) {
      await world.pass(1 + random.below(8));
      world.set(2 + random.below(5), pick(conditions));
      if (random.chance(0.2)) world.mood = pick(moods);
      if (random.chance(0.05)) world.restartLeader();
      if (random.chance(0.1)) world.clock.advance(pick([4_000, 60_000, 700_000]));
      if (random.chance(0.1))
        world.crashAt = { commits: pick([1, 2]), isApplied: pick([true, false]) };
    }
    assert.equal(world.faults, [], `seed ${seed}`);
    offs += world.offs.length;
  }
  assert.ok(2 * offs > seeds, `only ${offs} nodes were powered off`);
});

test.run();
