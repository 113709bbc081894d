/** The thirteen instruments: names and labels as documented, and never more series than bounded. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { defineConsensusMetrics } from '../../../src/protocols/consensus/consensus-metrics.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { MetricsArena } from '../../../src/runtime/telemetry/index.ts';
import { defineMetrics } from '../../../src/store/core/metrics/metric-catalog.ts';

const documented: Readonly<Record<string, string>> = {
  themis_paxos_role: 'gauge role,shard_id',
  themis_paxos_round: 'gauge shard_id',
  themis_paxos_highest_proposal: 'gauge shard_id',
  themis_paxos_committed_slot: 'gauge shard_id',
  themis_paxos_prepare_total: 'counter result,shard_id success,failure',
  themis_paxos_prepare_latency_seconds: 'histogram shard_id',
  themis_paxos_promise_total: 'counter result,shard_id received,rejected',
  themis_paxos_accept_total: 'counter result,shard_id success,failure',
  themis_paxos_accept_latency_seconds: 'histogram shard_id',
  themis_paxos_learn_total: 'counter shard_id',
  themis_paxos_proposals_total: 'counter result,shard_id success,failure',
  themis_paxos_proposal_duration_seconds: 'histogram shard_id',
  themis_paxos_convergence_time_seconds: 'histogram shard_id',
};

test('the thirteen are there, with their kinds and labels', () => {
  const arena = new MetricsArena();
  defineConsensusMetrics(arena, [0]);
  assert.equal(arena.names().sort(), Object.keys(documented).sort());
  for (const [name, expected] of Object.entries(documented)) {
    const { kind, series } = arena.read(name);
    const labels = Object.keys(series[0]?.labels ?? {}).sort();
    const results = series.map((one) => one.labels['result']).filter((one) => one !== undefined);
    const found = [kind, labels.join(), [...new Set(results)].join()].filter((part) => part !== '');
    assert.is(found.join(' '), expected, name);
  }
});

test('however many shards there are, the series are few and fit beside those of the engine', () => {
  const arena = new MetricsArena();
  defineMetrics(arena);
  const shards = Array.from({ length: 5000 }, (_, shard) => shard);
  const metrics = defineConsensusMetrics(arena, shards);
  assert.is(metrics.shards.size, limits.measuredShardsMax);
  assert.is(metrics.other.gauges, null);
  const { series } = arena.read('themis_paxos_learn_total');
  assert.is(series.length, limits.measuredShardsMax + 1);
  assert.is(series.at(-1)?.labels['shard_id'], 'other');
});

test.run();
