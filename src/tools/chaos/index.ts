/**
 * chaos: runs workloads and faults on a cluster of processes, and checks the histories. Invariants:
 * it uses only the public API and the command line, like a client or an operator; faults and holds
 * come from a preloaded module; a run ends its processes and removes its folder.
 */
export { type ChaosResult, chaosPage } from './report/page.js';
export {
  headlineOf,
  nameOfRun,
  overviewOf,
  problemsOf,
  tablesOf,
} from './report/report-text.js';
export { type ChaosReport, type ChaosVerdict, worstOf } from './report/run-report.js';
export { ChildProgram, type ThemisProgram } from './rig/child-program.js';
export { freePorts } from './rig/proxies.js';
export type { ChaosDeps } from './rig/site.js';
export { runAgainst } from './run-against.js';
export { runScenario } from './run-scenario.js';
export type { ChaosSettings } from './run-settings.js';
export { chaosScenarios } from './scenarios/all-scenarios.js';
export type { ListedScenario } from './scenarios/stage.js';
export { runChaosClient } from './workloads/client.js';
export { type WorkloadName, workloadNames } from './workloads/workload-names.js';
