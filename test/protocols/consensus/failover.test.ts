/**
 * How long a group is without a leader, in virtual time: from the death of the leader to the first
 * commit of another one, with 5 ms links and 5 ms syncs. The seeds also decide when the leader
 * dies. `THEMIS_FAILOVER_SEEDS` sets how many are tried.
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { must } from '../../../src/runtime/base/index.ts';
import { NodeWorld, type NodeWorldOptions, type WorldNode } from './node-world.ts';

const seeds = Number(process.env['THEMIS_FAILOVER_SEEDS'] ?? 60);
const stepMs = 5;
const quick = { loss: 0.01, delayMaxMs: 5, syncMaxMs: 5 };

function worldOf(options: NodeWorldOptions): {
  readonly world: NodeWorld;
  readonly leader: WorldNode;
} {
  const world = new NodeWorld(options);
  world.run(2_000 + world.random.below(1_000));
  return { world, leader: must(world.leader, `a leader (seed ${options.seed})`) };
}

/** Virtual milliseconds until another node has committed. */
function failoverMs(seed: number): number {
  const { world, leader } = worldOf({ ...quick, seed, nodes: seed % 2 === 0 ? 5 : 3 });
  const diedAtMs = world.nowMs;
  world.crash(leader);
  while (world.leader === null) {
    world.run(stepMs);
    assert.ok(world.nowMs - diedAtMs < 20_000, `seed ${seed}: nobody committed for 20 s`);
  }
  return world.nowMs - diedAtMs;
}

test(`another leader commits within 2 s, p99 of ${seeds} seeds`, () => {
  const all = Array.from({ length: seeds }, (_, i) => failoverMs(i + 1));
  all.sort((a, b) => a - b);
  const at = (share: number) => all[Math.min(seeds - 1, Math.floor(seeds * share))] as number;
  const line = `p50 ${at(0.5)} ms, p99 ${at(0.99)} ms, longest ${all.at(-1)} ms`;
  console.log(`failover in virtual time, ${seeds} seeds: ${line}`);
  assert.ok(at(0.99) <= 2_000, line);
});

test('a leader is found where a sync takes longer than an election usually does', () => {
  for (let seed = 1; seed <= 20; seed++) {
    const slow = { ...quick, delayMaxMs: 50, syncMaxMs: 2_000 };
    const world = new NodeWorld({ ...slow, seed, nodes: 3 + (seed % 3) });
    world.run(30_000);
    assert.ok(world.leader !== null, `seed ${seed}`);
  }
});

test('a planned transfer loses no proposal', () => {
  for (let seed = 1; seed <= 10; seed++) {
    // The request to take over is sent once.
    const { world, leader } = worldOf({ ...quick, loss: 0, seed, nodes: 3 });
    const to = must(
      world.nodes.find((node) => node !== leader),
      'another node',
    );
    const last = world.propose(leader, 3);
    world.step(leader, { type: 'transfer', to: to.name.node });
    world.run(1_000);
    assert.is(world.leader, to, `seed ${seed}`);
    assert.not(
      leader.told.some(({ type }) => type === 'proposalsLost'),
      `seed ${seed}`,
    );
    assert.ok(to.committed > last, `seed ${seed}`);
  }
});

test('a leader whose state fails is replaced whatever is lost, and may lead again later', () => {
  for (let seed = 1; seed <= 10; seed++) {
    const world = new NodeWorld({ ...quick, seed, nodes: 3, loss: 0.3 });
    world.run(5_000);
    const leader = must(world.leader, `a leader (seed ${seed})`);
    const setUsable = (node: WorldNode, isUsable: boolean) => {
      world.step(node, { type: 'stateUsable', isUsable });
    };
    setUsable(leader, false);
    for (let i = 0; i < 100; i++) {
      world.run(100);
      assert.is.not(world.leader, leader, `seed ${seed}`);
    }
    const next = must(world.leader, `another leader (seed ${seed})`);
    setUsable(leader, true);
    world.crash(next);
    for (const node of world.nodes) if (node !== leader && node !== next) setUsable(node, false);
    world.run(10_000);
    assert.is(world.leader, leader, `seed ${seed}`);
  }
});

test.run();
