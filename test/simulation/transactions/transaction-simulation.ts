/** Transactions over a process that is killed, damaged and starved like that of `engine`. */
import type { LoadedKernel } from '../../../src/runtime/kernel/index.js';
import type { EngineSwarm } from '../engine/engine-swarm.js';
import { ProcessTrial } from '../engine/process-trial.js';
import type { SimulationOptions, SimulationResult } from '../simulation-result.js';
import { TransactionUser } from './transaction-user.js';

const transactions = 200;

export function simulateTransactions(
  options: SimulationOptions,
  kernel: LoadedKernel,
): SimulationResult {
  // Commits take their time: so more of them are under way when something happens.
  const slow = { shards: 3, syncMaxMs: 10, delayMaxMs: 10 };
  const adapt = (drawn: EngineSwarm): EngineSwarm => ({ ...drawn, ...slow });
  return new ProcessTrial(options, kernel, adapt, (trial) => {
    const { random, scheduler, fail, host } = trial;
    const store = () => host.store;
    return new TransactionUser({ random, scheduler, transactions, store, fail });
  }).run();
}
