/** Transactions over a process that is killed, damaged and starved like that of `engine`. */
import type { LoadedKernel } from '../../../src/runtime/kernel/index.ts';
import type { EngineSwarm } from '../engine/engine-swarm.ts';
import { ProcessTrial } from '../engine/process-trial.ts';
import type { SimulationOptions, SimulationResult } from '../simulation-result.ts';
import { TransactionUser } from './transaction-user.ts';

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
