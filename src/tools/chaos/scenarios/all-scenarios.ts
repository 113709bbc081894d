/** Every scenario, in the order of `themis chaos list`. */
import { aimedScenarios } from './aimed-faults.ts';
import { disasterScenarios } from './disasters.ts';
import { hangDisk, machineScenarios } from './machine-faults.ts';
import {
  delayClient,
  isolateLeader,
  networkScenarios,
  partitionClient,
  partitionLeader,
} from './network-faults.ts';
import { operationScenarios, restartNode, splitShard, splitsMax } from './operations.ts';
import { killClient, killNode, processScenarios, stopClient, stopNode } from './process-faults.ts';
import type { ListedScenario, Stage } from './stage.ts';
import { tableDamage } from './table-damage.ts';
import { windowScenarios } from './windows.ts';

const nodeFaults: readonly ((stage: Stage) => Promise<void>)[] = [
  async (stage) => killNode(stage, await stage.leader()),
  async (stage) => stopNode(stage, await stage.leader()),
  (stage) => restartNode(stage, stage.node().host),
  ...[isolateLeader, partitionLeader, hangDisk],
];
const clientFaults = [killClient, stopClient, partitionClient, delayClient];

/** Runs a node fault and a client fault together; every second round adds a shard split. */
async function mix(stage: Stage): Promise<void> {
  const [ofNode, ofClient] = [stage.pick(nodeFaults), stage.pick(clientFaults)];
  const both = async (): Promise<void> => {
    await Promise.all([ofNode(stage), ofClient(stage.fork('clients'))]);
  };
  const isSplit = stage.round % 2 === 1 && stage.round < 2 * splitsMax;
  await (isSplit ? splitShard(stage, both) : both());
}

export const chaosScenarios: readonly ListedScenario[] = [
  {
    name: 'no-faults',
    summary: 'nothing fails: the figures to compare others with',
    round: async () => undefined,
    roundsMax: 1,
    isSmooth: true,
  },
  ...processScenarios,
  ...aimedScenarios,
  ...windowScenarios,
  ...networkScenarios,
  ...machineScenarios,
  tableDamage,
  ...operationScenarios,
  ...disasterScenarios,
  {
    name: 'mixed',
    summary: 'faults of nodes beside faults of clients, and splits; meant for long runs',
    round: mix,
  },
  {
    name: 'shared-owner-kill',
    summary: 'clients share one folder without nodes, and its owner is killed',
    isSmooth: true,
  },
];
