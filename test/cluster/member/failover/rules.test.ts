/** The pure rules of failover: refused fences, spares, slow disks, and the options of an agent. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { upkeepOf } from '../../../../src/cluster/member/directory/directory-upkeep.ts';
import { reliefOf } from '../../../../src/cluster/member/directory/leader-spread.ts';
import {
  agentInput,
  defaultFenceOptions,
  parseFenceOptions,
} from '../../../../src/cluster/member/failover/fence-options.ts';
import {
  fenceUpdate,
  hasEnded,
  needOf,
} from '../../../../src/cluster/member/failover/fence-rules.ts';
import { validateNodeOptions } from '../../../../src/cluster/member/node-options.ts';
import { Fitness, fitnessBounds } from '../../../../src/cluster/replica/driver/fitness.ts';
import {
  type NodeVitals,
  nodeStateText,
  type Topology,
} from '../../../../src/protocols/metadata/index.ts';
import { codeOf, must } from '../../../../src/runtime/base/index.ts';
import { limits } from '../../../../src/runtime/config/index.ts';
import { answersOf, clusterOf, seenBy, withNodes } from './views.ts';

const recordOf = ({ nodes }: Topology, node: number) => must(nodes[node - 1], 'a node');
const statesOf = ({ nodes }: Topology): string => nodes.map(nodeStateText).join(' ');

test('a fence is refused when it costs a majority or the only copy', () => {
  const risk = (surveyed: number[], isFragile: boolean, isLost: boolean) => {
    return { 1: { risks: [{ shard: 1, surveyed, isFragile, isLost }] } };
  };
  const cases: [number, number[], Record<number, Partial<NodeVitals>>, RegExp | null][] = [
    [3, [1, 2, 3], {}, null],
    [3, [1, 2], {}, null],
    [5, [1, 2, 3, 4], {}, /^needed shard 2 would be left with 1 of its 3/],
    [3, [1, 3], {}, /^needed the metadata shard would be left with 1 of its 3/],
    [3, [1, 2, 3], { 2: { isStalled: true } }, /^needed .* no majority/],
    [3, [1, 2, 3], { 1: { isDiskFull: true }, 2: { isDiskFull: true } }, /^needed .* 0 of its 3/],
    [3, [1, 2, 3], { 2: { isDiskFull: true } }, /^needed .* 1 of its 3/],
    [3, [1, 2, 3], { 3: { isDiskFull: true } }, null],
    [3, [1, 2, 3], { 3: { isStalled: true }, 2: { isSlow: true } }, null],
    [3, [1, 2, 3], risk([1, 2, 3], true, false), /^needed .* only copy of a large value/],
    [3, [1, 2], risk([1, 2], true, false), null],
    [3, [1, 2], risk([1, 2], true, true), /^needed .* only copy of a large value/],
    [3, [1, 2], risk([], false, false), /^unknown .* being surveyed/],
  ];
  for (const [nodes, up, vitals, expected] of cases) {
    const topology = clusterOf(nodes);
    const need = needOf(3, topology, answersOf(topology, up, vitals));
    if (expected === null) assert.is(need, null);
    else assert.match(`${need?.kind} ${need?.why}`, expected);
  }
  const lone = clusterOf(1);
  assert.match(needOf(1, lone, answersOf(lone, [1]))?.why ?? '', 'only copy of the metadata shard');
});

test('a fenced node counts for no majority, and its fence is not repeated', () => {
  const before = clusterOf(3);
  const answers = answersOf(before, [1, 2, 3]);
  const after = withNodes(before, fenceUpdate(recordOf(before, 3), before, answers).nodes);
  assert.is(needOf(2, after, answers)?.kind, 'needed', 'with the answers from before the fence');
  const ended = (node: number, incarnation: number) => {
    try {
      return hasEnded({ node, incarnation }, after);
    } catch (error) {
      return codeOf(error);
    }
  };
  assert.equal([ended(3, 1), ended(3, 2), ended(2, 1)], [true, true, false]);
  for (const code of [ended(2, 0), ended(2, 2), ended(7, 1)]) {
    assert.is(code, 'THEMIS_CONFIG_INVALID');
  }
});

test('one spare replaces one lost node: one that answers, from the emptiest zone', () => {
  const settled = (first: Topology, up: number[], lost: number[]): Topology => {
    let topology = first;
    for (let round = 0; round < 20; round++) {
      const seen = seenBy(answersOf(topology, up), lost);
      const { nodes, shards = [] } = upkeepOf(topology, seen);
      const placed = topology.shards.map((old) => shards.find((s) => s.shard === old.shard) ?? old);
      topology = { ...withNodes(topology, nodes), shards: placed };
    }
    return topology;
  };
  const three = clusterOf(3, ['default', 'far']);
  assert.equal(settled(three, [1, 2, 3, 4, 5], []), three);
  const healed = settled(three, [1, 2, 4, 5], [3]);
  assert.is(statesOf(healed), 'active active lost spare active');
  assert.ok(healed.shards.every(({ members }) => members.join() === '1,2,5'));
  assert.is(statesOf(settled(three, [1, 2, 4], [3])), 'active active lost active spare');
  const late = settled(settled(three, [1, 2], [3]), [1, 2, 4, 5], [3]);
  assert.is(statesOf(late), 'active active lost spare active');
  const four = settled(clusterOf(4, ['a']), [1, 2, 4, 5], [3]);
  assert.is(statesOf(four), 'active active lost active active', 'although others have room');
});

test('a disk is slow when all its writes are, and its node passes the lead to faster ones', () => {
  const stateAfter = (waitsMs: readonly number[], isBusy: boolean, laterMs = 0, lateMs = 0) => {
    const fitness = new Fitness(fitnessBounds);
    let nowMs = 0;
    for (const waitMs of waitsMs) {
      fitness.appended(nowMs);
      nowMs += waitMs;
      fitness.late(lateMs, nowMs);
      // Two groups had records in the write.
      fitness.durable(nowMs, true);
      fitness.durable(nowMs, isBusy);
    }
    fitness.checked(nowMs + laterMs);
    return fitness.logState(nowMs + laterMs);
  };
  const repeated = (times: number, waitsMs: number[]) => Array(times).fill(waitsMs).flat();
  for (const isBusy of [true, false]) {
    assert.is(stateAfter(repeated(14, [150]), isBusy), 'slow');
    assert.is(stateAfter(repeated(100, [90]), isBusy), 'ok');
    assert.is(stateAfter([900, 900, 900], isBusy), 'ok');
    assert.is(stateAfter(repeated(20, [400, ...repeated(60, [2])]), isBusy), 'ok');
  }
  const slowWrites = repeated(14, [150]);
  assert.is(stateAfter(slowWrites, false, limits.slowDiskMs), 'slow', 'no write has been fast');
  assert.is(stateAfter([...slowWrites, 2], false, limits.slowDiskMs), 'ok');
  assert.is(stateAfter(slowWrites, false, limits.untestedDiskMs), 'ok');
  assert.is(stateAfter(repeated(14, [150]), true, 0, 100), 'ok', 'the processor is busy');
  assert.is(stateAfter([1], true, 1_000), 'hung');
  const slow = { isSlow: true };
  const targets = (vitals: Record<number, Partial<NodeVitals>>, isBusy = false) => {
    const answers = answersOf(clusterOf(3), [1, 2, 3], vitals);
    return reliefOf(
      1,
      answers.map((one) => ({ ...one, load: { isBusy, percent: 0, isRestoring: false } })),
    ).map(({ to }) => to);
  };
  assert.equal(targets({ 1: slow }, true), [2, 3, 2]);
  assert.equal(targets({ 1: slow }), [2, 2, 2], 'the shards of a quiet node stay together');
  assert.equal(targets({ 1: slow, 2: slow }), [3, 3, 3]);
  assert.equal(targets({ 1: slow, 2: slow, 3: { isStalled: true } }), []);
});

test('the options of an agent must name one machine', () => {
  const topology = clusterOf(3);
  const inputOf = (text: string): string => {
    try {
      return agentInput(parseFenceOptions('f', text), recordOf(topology, 3), topology.nodes);
    } catch (error) {
      return `${codeOf(error)} ${(error as Error).message}`;
    }
  };
  assert.is(inputOf('# BMCs\r\nuser = a\r\nip={host}-bmc\r\n'), 'ip=db-3-bmc\nuser=a\n');
  for (const name of ['3', 'db-3', 'db-3:7101']) {
    assert.is(inputOf(`plug={node}\n[${name}]\nplug=9\n[2]\nplug=8`), 'plug=9\n');
  }
  const refused: [string, string][] = [
    ['', 'same machine for every node'],
    ['ip=bmc', 'same machine for every node'],
    ['plug={port}', 'same machine for node 1'],
    ['[2]\nplug=7\n[3]\nplug=7', 'same machine for node 2'],
    ['plug=1\n[1]\nplug=4\n[2]\nplug=5', 'no section for it'],
    ['plug={node}\naction=reboot', 'Line 2 of f sets the action'],
    ['password hunter2', 'Line 1 of f is neither'],
  ];
  for (const [text, why] of refused) {
    assert.match(inputOf(text), new RegExp(`^THEMIS_CONFIG_INVALID .*${why}(?!.*hunter2)`));
  }
  const shared = topology.nodes.map((one) => ({ ...one, address: `host:${one.node}` }));
  assert.throws(() => agentInput(defaultFenceOptions, must(shared[2], 'a node'), shared), /same/);
});

test('options of failover are honoured or refused', () => {
  const wrong: object[] = [
    { spare: 'yes' },
    { lostAfterSeconds: 0 },
    { lostAfterSeconds: Number.NaN },
    { fenceAgent: '' },
    { fenceDryRun: true },
    { fenceOptions: 'file' },
    { fenceAgent: 'a', fenceTimeoutSeconds: '5' },
    { fenceAgent: 'a', lostAfterSeconds: 30 },
  ];
  for (const options of wrong) {
    assert.throws(
      () => validateNodeOptions({ directory: 'd', certificates: null, ...options }),
      (error: unknown) => codeOf(error) === 'THEMIS_CONFIG_INVALID',
      JSON.stringify(options),
    );
  }
});

test.run();
