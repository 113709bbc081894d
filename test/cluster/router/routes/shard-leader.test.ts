/** The way to a shard: finds the node that leads, goes on at the next one, and gives up in time. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { RoutedValues } from '../../../../src/cluster/router/values/routed-values.ts';
import { codeOf, ThemisError } from '../../../../src/runtime/base/index.ts';
import { leaderWaitMs, PlayedNodes } from '../played-nodes.ts';

const read = async (nodes: PlayedNodes): Promise<string> => {
  const [value] = await nodes.route.call((service) => {
    return service.getMany([Buffer.from('k')], { kind: 'newest' });
  });
  return String(value);
};

test('all nodes are asked once, then the one that leads, then the one that it names', async () => {
  const nodes = new PlayedNodes();
  nodes.leader = 2;
  assert.is(await read(nodes), '2');
  assert.equal(nodes.asked, ['1 read', '2 read', '3 read', '2 read']);
  nodes.asked.length = 0;
  nodes.leader = 3;
  assert.is(await read(nodes), '3');
  assert.equal(nodes.asked, ['2 read', '3 read']);
});

test('a call waits for a leader, and not for ever', async () => {
  const nodes = new PlayedNodes();
  nodes.leader = null;
  const answers: (string | undefined)[] = [];
  const ask = () =>
    read(nodes).then(
      (value) => answers.push(value),
      (error) => answers.push(codeOf(error)),
    );
  void ask();
  await nodes.pass(leaderWaitMs - 100);
  void ask();
  await nodes.pass(101);
  assert.equal(answers, ['THEMIS_UNAVAILABLE']);
  nodes.leader = 1;
  await nodes.pass(50);
  assert.equal(answers, ['THEMIS_UNAVAILABLE', '1']);
});

for (const isFed of [true, false]) {
  const title = isFed ? 'outlasts losses of leaders far apart' : 'fails if no node takes any bytes';
  test(`an upload ${title}`, async () => {
    const nodes = new PlayedNodes();
    let lose = (): void => undefined;
    const stage = (chunks: AsyncIterable<Uint8Array>) => {
      return new Promise((resolve, reject) => {
        lose = () => reject(new ThemisError('THEMIS_UNAVAILABLE', 'lost'));
        const taken = async () => {
          for await (const _ of chunks);
          return Buffer.alloc(128);
        };
        taken().then(resolve, reject);
      });
    };
    for (const service of nodes.services) Object.assign(service, { values: { stage } });
    const values = new RoutedValues(
      () => nodes.route,
      () => undefined,
    );
    const stream = await values.openWriteStream(Buffer.from('k'));
    for (let loss = 0; loss < 3; loss++) {
      await nodes.pass(leaderWaitMs);
      if (isFed) await stream.write(Buffer.from('chunk'));
      lose();
    }
    await nodes.pass(leaderWaitMs);
    const outcome = await stream.finish().then((value) => 'manifest' in value, codeOf);
    assert.is(outcome, isFed || 'THEMIS_UNAVAILABLE');
  });
}

test('a call without a leader says why nodes did not answer', async () => {
  const nodes = new PlayedNodes();
  nodes.leader = null;
  const [node] = nodes.services;
  const silence = new ThemisError('THEMIS_UNAVAILABLE', 'getaddrinfo ENOTFOUND node-1.');
  Object.assign(node as object, { getMany: () => Promise.reject(silence) });
  const message = read(nodes).catch((error: Error) => error.message);
  await nodes.pass(leaderWaitMs);
  assert.match(await message, 'a majority that agrees is needed. getaddrinfo ENOTFOUND node-1.');
});

test('a shard that moved to other nodes is found there', async () => {
  const nodes = new PlayedNodes();
  nodes.known = [1, 2];
  nodes.leader = 3;
  const value = read(nodes);
  await nodes.pass(200);
  assert.is(await value, '3');
});

test('an error that another leader would give, too, is not repeated', async () => {
  const nodes = new PlayedNodes();
  const error = new ThemisError('THEMIS_STATE_CORRUPT', 'damaged');
  let calls = 0;
  const failed = nodes.route.call(async () => {
    calls++;
    throw error;
  });
  assert.is(await failed.catch((thrown: unknown) => thrown), error);
  assert.is(calls, 1);
});

test('closing answers whoever waits', async () => {
  const nodes = new PlayedNodes();
  nodes.leader = null;
  const failed = read(nodes).catch(codeOf);
  await nodes.pass(3);
  nodes.route.close();
  assert.is(await failed, 'THEMIS_CLOSED');
});

test('a pause between two attempts keeps the process alive', async () => {
  const nodes = new PlayedNodes();
  const paused = nodes.route.pause(100);
  await nodes.pass(99);
  assert.equal(nodes.held, ['held']);
  await nodes.pass(1);
  await paused;
  assert.equal(nodes.held, ['held', 'let go']);
});

test.run();
