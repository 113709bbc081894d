/** Runs clients of the public API in this process, each until the calls are used up. */

import type { Themis } from '../../../../src/index.js';
import type { ProtocolName } from '../../../../src/protocols/transaction/index.js';
import { seededRandom } from '../../../../src/runtime/io/index.js';
import { ApiClient } from '../../../../src/tools/chaos/workloads/api-client.js';
import type { ClientRecord } from '../../../../src/tools/chaos/workloads/observations.js';
import { runClients } from './database.js';

const clients = 6;
const callsOfGeneration = 60;

export async function observe(
  db: Themis,
  { protocol, seed, calls }: { protocol: ProtocolName; seed: number; calls: number },
): Promise<ClientRecord[]> {
  const observations: ClientRecord[] = [];
  let [time, begun] = [0, 0];
  const generation = (): number => Math.floor(begun / callsOfGeneration);
  const random = seededRandom(seed).stream('calls');
  const clientOf = (number: number) =>
    new ApiClient({
      ...{ db, number, seat: number, protocol, random, generation },
      commit: (operations) => db.commit(operations),
      now: () => time++,
      pause: async () =>
        random.chance(0.5) ? new Promise<void>((resolve) => setImmediate(resolve)) : undefined,
      record: (observation) => observations.push(observation),
    });
  const all = Array.from({ length: clients }, (_, number) => clientOf(number));
  await runClients({ random, clients, transactions: calls }, async (number) => {
    begun++;
    await all[number]?.step();
  });
  await clientOf(clients).readAll(generation());
  return observations;
}
