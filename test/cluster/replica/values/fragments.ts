/** The fragments of the nodes of an embedded cluster, and their upkeep. */

import type { ClusterStore } from '../../../../src/cluster/member/embedded/cluster-store.ts';
import { FragmentUpkeep } from '../../../../src/cluster/replica/values/fragment-upkeep.ts';
import type { LocalFragments } from '../../../../src/cluster/replica/values/local-fragments.ts';
import { unnamedAt } from '../../../../src/cluster/router/values/routed-values.ts';
import { MiB, must } from '../../../../src/runtime/base/index.ts';
import { EventLog } from '../../../../src/runtime/events/index.ts';
import type { Clock } from '../../../../src/runtime/io/index.ts';
import { MetricsArena } from '../../../../src/runtime/telemetry/index.ts';
import { defineRepairMetrics } from '../../../../src/storage/blob/index.ts';
import { backgroundOn } from '../../../doubles/index.ts';
import { virtualClock, virtualTimers } from '../../../fixtures/virtual-runtime.ts';

export function fragmentsOf(store: ClusterStore): LocalFragments[] {
  return store.cluster.nodes.map((node) => must(node, 'it runs').largeValues.fragments);
}

export function counts(store: ClusterStore): number[] {
  return fragmentsOf(store).map(({ opened }) => opened?.devices[0]?.fragments ?? 0);
}

export function upkeepOf(
  store: ClusterStore,
  fragments: LocalFragments,
  clock: Clock = virtualClock,
  spared = 0,
) {
  return new FragmentUpkeep({
    fragments,
    replacedBytesMax: () => spared,
    unnamed: (values) => unnamedAt(store.leaders, values),
    clock,
    events: new EventLog(clock),
    timers: virtualTimers,
    metrics: defineRepairMetrics(new MetricsArena(), 'test'),
    background: backgroundOn({ clock, timers: virtualTimers }),
    scrubBytesPerSecond: MiB,
  });
}
