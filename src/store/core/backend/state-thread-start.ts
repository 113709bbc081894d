/**
 * The thread that applies the states of all stores and replicas in this process. Each state has a
 * loop over its own ring, and none blocks the others: LevelDB's own threads do the writing. While
 * one store or cluster is the only user, the thread also runs the tasks of its open.
 */
import type { MessagePort } from 'node:worker_threads';
import {
  answerRequests,
  createThreadPort,
  type Outcome,
  outcomeOf,
  outcomeValue,
} from '../../../runtime/pool/index.ts';
import { runState, type StateArgument } from '../apply/run-state.ts';
import { type ComputeMessage, runTaskOnDisk } from './compute-tasks.ts';

/**
 * The entry of the thread; it then waits for requests. Part 0 carries compute tasks, and every
 * other part is one state.
 */
export function runStateThread(message: { readonly port: MessagePort }): Promise<Outcome<null>> {
  return outcomeOf(() => {
    const { report } = createThreadPort(message.port);
    answerRequests(message.port, async (argument, part) => {
      if (part !== 0) return runState(argument as StateArgument, (event) => report(event, part));
      const task = argument as ComputeMessage;
      return outcomeValue(await runTaskOnDisk(task), task.task);
    });
    return null;
  });
}
