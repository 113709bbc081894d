/** The workloads of client processes, and their final checks. */

import type { ClientStore } from '../../../src/api/client/client-store.ts';
import type { Random } from '../../../src/runtime/io/index.ts';
import type { CounterEntry } from '../../../src/tools/chaos/workloads/counters.ts';
import type { MeterEntry } from '../../../src/tools/chaos/workloads/meters.ts';
import type {
  ClientRecorder,
  KeyValueInput,
  KeyValueOutput,
} from '../../../src/tools/checker/index.ts';
import { EngineClient } from '../engine/engine-client.ts';
import type { Scheduler } from '../scheduler.ts';
import { CounterUser } from './counter-user.ts';
import { type IsolationHistory, IsolationUser, type UserProcess } from './isolation-user.ts';
import { LargeValueUser } from './large-value-user.ts';
import type { NodesSwarm } from './nodes-swarm.ts';
import { WatchUser } from './watch-user.ts';

export interface NodesUser {
  readonly isBusy: boolean;
  /** Begins nothing any more. */
  stop(): void;
  /** The process is gone: nobody answers. */
  lost(): void;
  /** Throws what is wrong when all is healed. */
  check?(store: ClientStore): Promise<unknown>;
}

export interface UsersDeps {
  readonly swarm: NodesSwarm;
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly recorder: ClientRecorder<KeyValueInput, KeyValueOutput>;
  readonly isolation: IsolationHistory;
  readonly increments: CounterEntry[];
  readonly metered: MeterEntry[];
  readonly keys: readonly string[];
  readonly nextProcess: () => number;
  readonly answered: () => void;
  readonly fail: (error: unknown) => void;
}

/** The users of one client process. */
export function usersOf(client: number, process: UserProcess, deps: UsersDeps): NodesUser[] {
  const store = () => process.store;
  const { swarm, random } = deps;
  const { thinkMs, valueBytesMax, protocol, onlyNode } = swarm;
  const users: NodesUser[] = Array.from({ length: swarm.users }, (_, user) => {
    return new EngineClient({
      ...deps,
      random: random.stream(`user ${client} ${user}`),
      thinkMs,
      protocol,
      valueBytesMax,
      store,
      isStrict: onlyNode > 0,
      mayDoubtCommits: true,
    });
  });
  if (swarm.hasTransactions) {
    const seats = [0, 1, 2].map((seat) => seat * swarm.clients + client);
    users.push(new IsolationUser(deps.isolation, process, seats));
    users.push(new CounterUser({ ...deps, random: random.stream(`counters ${client}`) }, process));
  }
  if (client === 0 && swarm.hasLargeValues) {
    users.push(new LargeValueUser({ ...deps, random: random.stream('large values'), store }));
  }
  if (client === 0 && swarm.hasWatch) {
    users.push(new WatchUser({ ...deps, random: random.stream('watch'), store }));
  }
  return users;
}
