/** Runs clients of the public API in this process, each until the calls are used up. */

import type { Themis } from '../../../../src/index.ts';
import type { ProtocolName } from '../../../../src/protocols/transaction/index.ts';
import { seededRandom } from '../../../../src/runtime/io/index.ts';
import { ApiClient } from '../../../../src/tools/chaos/workloads/api-client.ts';
import type { ClientRecord } from '../../../../src/tools/chaos/workloads/observations.ts';
import { runClients } from './database.ts';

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
