/**
 * chaos: runs workloads and faults on a cluster of processes, and checks the histories. Invariants:
 * it uses only the public API and the command line, like a client or an operator; faults and holds
 * come from a preloaded module; a run ends its processes and removes its folder.
 */
export { type ChaosResult, chaosPage } from './report/page.ts';
export {
  headlineOf,
  nameOfRun,
  overviewOf,
  problemsOf,
  tablesOf,
} from './report/report-text.ts';
export { type ChaosReport, type ChaosVerdict, worstOf } from './report/run-report.ts';
export { ChildProgram, type ThemisProgram } from './rig/child-program.ts';
export { freePorts } from './rig/proxies.ts';
export type { ChaosDeps } from './rig/site.ts';
export { runAgainst } from './run-against.ts';
export { runScenario } from './run-scenario.ts';
export type { ChaosSettings } from './run-settings.ts';
export { chaosScenarios } from './scenarios/all-scenarios.ts';
export type { ListedScenario } from './scenarios/stage.ts';
export { runChaosClient } from './workloads/client.ts';
export { type WorkloadName, workloadNames } from './workloads/workload-names.ts';
