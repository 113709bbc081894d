/** Clients of a shard that answers ten writes a millisecond, in virtual time. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Resources } from '../../../../src/network/frames/index.ts';
import { CallPolicy, ClientShares } from '../../../../src/network/resilience/index.ts';
import { methods } from '../../../../src/network/session/calls/table.ts';
import {
  NodeLoad,
  SessionAdmission,
} from '../../../../src/network/session/node-server/node-load.ts';
import { codeOf, must } from '../../../../src/runtime/base/index.ts';
import { bodyReader } from '../../../../src/runtime/codec/index.ts';
import { limits } from '../../../../src/runtime/config/index.ts';
import { seededRandom } from '../../../../src/runtime/io/index.ts';
import { MetricsArena } from '../../../../src/runtime/telemetry/index.ts';
import { VirtualTime } from '../../resilience/virtual-time.ts';

const capacity = 10;
const tripMs = 4;

function world(clientCount: number, nameOf = (at: number) => `client ${at}`) {
  const { clock, timers } = new VirtualTime();
  const shares = new ClientShares({ clock, timers, busyMs: () => 0 });
  const arena = new MetricsArena();
  const policy = new CallPolicy({ clock, timers, random: seededRandom(1), arena });
  const load = new NodeLoad(policy, () => true, shares);
  const clients = Array.from({ length: clientCount }, (_, at) => load.forClient(nameOf(at)));
  const queue: { readonly sentMs: number; readonly answer: () => void }[] = [];
  const write = () => {
    return new Promise<void>((answer) => queue.push({ sentMs: clock.monotonicMs(), answer }));
  };
  let next = 0;
  let refused = 0;
  /** The clients take turns. `shard` is the first argument of each call. */
  const run = async (durationMs: number, perMs: number, shard = 1, bytes = 100) => {
    const body = Buffer.alloc(bytes, shard);
    const result = { answered: 0, refused: 0, waitMs: 0 };
    for (let passed = 0; passed < durationMs; passed++) {
      clock.advance(1);
      const nowMs = clock.monotonicMs();
      const due = queue.slice(0, capacity).filter(({ sentMs }) => nowMs - sentMs >= tripMs);
      for (const { sentMs, answer } of queue.splice(0, due.length)) {
        result.answered++;
        result.waitMs = Math.max(result.waitMs, nowMs - sentMs);
        answer();
      }
      await Promise.resolve();
      for (let call = 0; call < perMs; call++) {
        const at = next++ % clientCount;
        const admit = must(clients[at], 'there is such a client');
        admit(methods.writeInSession.number, bodyReader(body), write).catch((error: unknown) => {
          assert.is(codeOf(error), 'THEMIS_OVERLOADED');
          result.refused++;
          refusedClients.add(nameOf(at));
        });
      }
    }
    await Promise.resolve();
    refused += result.refused;
    const [counted] = arena.read('themis_rpc_overload_refusals_total').series;
    assert.is(counted?.value, refused, 'the metric counts the refusals');
    return result;
  };
  const refusedClients = new Set<string>();
  return Object.assign(run, { shares, refusedClients });
}

test('a node refuses many small clients past its capacity, and stays busy', async () => {
  const run = world(500);
  assert.equal(await run(500, capacity / 2), { answered: 2_480, refused: 0, waitMs: tripMs });
  await run(3_500, 3 * capacity);
  const { answered, waitMs } = await run(500, 3 * capacity);
  assert.is(answered, 500 * capacity);
  assert.ok(waitMs <= 5 * tripMs, `${waitMs} ms`);
  await run(1_200, capacity / 2);
  assert.is((await run(1, 5_000)).refused, 0, 'the overload is over');
});

test('it refuses the client with most calls, over all its connections, and names it', async () => {
  const run = world(100, (at) => (at === 0 ? 'light' : 'heavy'));
  await run(3_500, 3 * capacity);
  run.refusedClients.clear();
  await run(500, 3 * capacity);
  assert.equal([...run.refusedClients], ['heavy']);
  assert.match(run.shares.shortages().join(), 'heavy holds most');
});

test('it leaves a few clients to their own judgement', async () => {
  assert.is((await world(7)(1_500, 1.5 * capacity)).refused, 0);
});

test('it refuses no bursts that arrive slowly', async () => {
  assert.is((await world(8)(1_500, 3 * capacity, 1, 16_384)).refused, 0);
});

test('it refuses no calls to the metadata shard', async () => {
  assert.is((await world(500)(1_500, 3 * capacity, 0)).refused, 0);
});

test("a session's long write rests beside another session's read", async () => {
  const time = new VirtualTime();
  const shares = new ClientShares(time);
  const sessionOf = (client: string) => {
    const session = new SessionAdmission(undefined, shares, new Resources(), () => true);
    session.limitAs(client);
    return session;
  };
  const beganMs = time.clock.monotonicMs();
  const long = bodyReader(Buffer.alloc(limits.sliceBytes + 1, 1));
  const written = sessionOf('heavy').begin(methods.writeInSession.number, long, () =>
    time.after(20),
  );
  await sessionOf('light').begin(
    methods.get.number,
    bodyReader(Buffer.of(1)),
    async () => undefined,
  );
  time.workedMs += 10;
  await time.until<unknown>(written);
  assert.is(time.clock.monotonicMs() - beganMs, 10 * limits.longWriteStretch);
});

test.run();
