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
} from './call-meter.js';
export type { CallPhases, SampledKeys, SlowCall } from './call-sampler.js';
export type {
  CapacityLimit,
  CapacityPlan,
  CapacityReport,
  NodeCapacity,
  StatedLoad,
} from './capacity.js';
export { DiskGauge } from './disk-gauge.js';
export { diskFamilies, monitorFamilies } from './families.js';
export { checkedGivenUp, GivenUpCalls } from './given-up-calls.js';
export { historyName } from './history-file.js';
export {
  type MonitoredStore,
  type ProbedStates,
  type ShardStates,
  SloMonitor,
  type Standstill,
} from './monitor.js';
export type {
  Durability,
  Measurements,
  Observable,
  SloQuestion,
  SloWarning,
} from './observation.js';
export { sloPage } from './page.js';
export {
  capacityOf,
  checkedQuestion,
  type SloOptions,
  sloOf,
  trafficOf,
  type UsageOptions,
  usageOf,
} from './questions.js';
export type {
  AvailabilitySlo,
  BurnRate,
  BurnWindow,
  ConsistencySlo,
  LatencySlo,
  SloReport,
} from './report.js';
export { boundsMs, type CallKind, callKinds, type KindNumber, kinds } from './tally.js';
export type { BusyClient, BusyKey, TrafficReport } from './traffic.js';
export type { NodeUsage, UsageHistory, UsagePoint } from './usage.js';
