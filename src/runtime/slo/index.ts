/**
 * slo: service level objectives, usage, slow calls and capacity, from windows of measurements.
 *
 * Invariants:
 * - Memory is bounded: three tiers of slots, whatever the load and the uptime.
 * - Windows follow a monotonic clock. Reports are pure functions of observations.
 * - Clocks, timers and files are injected; a failure of the history file never fails a call.
 *
 * May import: base, config, io, telemetry.
 */
export {
  CallMeter,
  type CallMeterDeps,
  type CallTimer,
  endsCall,
  excuse,
  isGivenUp,
  unmeasured,
  untimed,
} from './call-meter.ts';
export type { CallPhases, SampledKeys, SlowCall } from './call-sampler.ts';
export type {
  CapacityLimit,
  CapacityPlan,
  CapacityReport,
  NodeCapacity,
  StatedLoad,
} from './capacity.ts';
export { DiskGauge } from './disk-gauge.ts';
export { diskFamilies, monitorFamilies } from './families.ts';
export { checkedGivenUp, GivenUpCalls } from './given-up-calls.ts';
export {
  type MonitoredStore,
  type ProbedStates,
  type ShardStates,
  SloMonitor,
  type Standstill,
} from './monitor.ts';
export { historyName } from './objectives-file.ts';
export type {
  Durability,
  Measurements,
  Observable,
  SloQuestion,
  SloWarning,
} from './observation.ts';
export { sloPage } from './page.ts';
export {
  capacityOf,
  checkedQuestion,
  type SloOptions,
  sloOf,
  trafficOf,
  type UsageOptions,
  usageOf,
} from './questions.ts';
export type {
  AvailabilitySlo,
  BurnRate,
  BurnWindow,
  ConsistencySlo,
  LatencySlo,
  SloReport,
} from './report.ts';
export { boundsMs, type CallKind, callKinds, type KindNumber, kinds } from './tally.ts';
export type { BusyClient, BusyKey, TrafficReport } from './traffic.ts';
export type { NodeUsage, UsageHistory, UsagePoint } from './usage.ts';
