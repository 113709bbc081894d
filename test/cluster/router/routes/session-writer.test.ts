/** Writes of a session: each is written once and in order, whoever leads. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  SessionWriter,
  type SessionWriterDeps,
} from '../../../../src/cluster/router/routes/session-writer.ts';
import { codeOf, ThemisError } from '../../../../src/runtime/base/index.ts';
import { limits } from '../../../../src/runtime/config/index.ts';
import { seededRandom } from '../../../../src/runtime/io/index.ts';
import { lookMs } from '../../../../src/runtime/io/time/event-loop-ref.ts';
import { hasCode } from '../../../fixtures/failures.ts';
import { leaderWaitMs, PlayedNodes } from '../played-nodes.ts';

function world(options: Partial<SessionWriterDeps> = {}) {
  const nodes = new PlayedNodes();
  const moved = () => undefined;
  const writer = new SessionWriter(nodes.route, { moved, ...options });
  const outcomes: string[] = [];
  const put = (key: string): void => {
    const bytes = Buffer.from(key);
    const written = writer.write([{ type: 'put', key: bytes, value: bytes }]);
    written.then(
      () => outcomes.push(`${key} written`),
      (error: unknown) => outcomes.push(`${key} ${codeOf(error)}`),
    );
  };
  return { nodes, writer, put, outcomes };
}

test('what the next leader has was written, and the rest is sent again in order', async () => {
  const { nodes, put, outcomes } = world();
  for (const key of ['a', 'b', 'c', 'd']) put(key);
  await nodes.pass();
  nodes.lose(2, 3);
  put('e');
  await nodes.pass(5);
  assert.equal(outcomes, ['a written', 'b written']);
  nodes.commit();
  await nodes.pass();
  assert.equal(nodes.log, ['a', 'b', 'c', 'd', 'e']);
  assert.is(outcomes.length, 5);
});

test('a write that is refused is told alone; those behind it are written', async () => {
  const { nodes, put, outcomes } = world();
  nodes.refusal = new ThemisError('THEMIS_BATCH_TOO_LARGE', 'too large');
  for (const key of ['a', 'b', 'c']) put(key);
  await nodes.pass();
  nodes.commit();
  await nodes.pass();
  assert.equal(nodes.log, ['b', 'c']);
  assert.equal(outcomes, ['a THEMIS_BATCH_TOO_LARGE', 'b written', 'c written']);
});

test('it waits for a leader with bytes of its own, and holds the process', async () => {
  const { nodes, writer } = world();
  nodes.leader = null;
  const key = Buffer.from('k');
  const written = writer.write([{ type: 'del', key }]);
  assert.equal(nodes.held, ['held']);
  key.fill(0x78);
  await nodes.pass(100);
  nodes.leader = 2;
  await nodes.pass(40);
  nodes.commit();
  await written;
  assert.equal(nodes.log, ['k']);
  await nodes.pass(lookMs);
  assert.equal(nodes.held, ['held', 'let go']);
});

test('without a leader in time nothing was done, or nobody knows', async () => {
  const { nodes, put, outcomes } = world();
  put('sent');
  await nodes.pass();
  nodes.lose(0, null);
  put('unsent');
  await nodes.pass(2 * leaderWaitMs);
  assert.equal(outcomes, ['sent THEMIS_OUTCOME_UNKNOWN', 'unsent THEMIS_UNAVAILABLE']);
});

test('after an eviction only writes that were sent have an unknown outcome', async () => {
  const { nodes, put, outcomes } = world();
  put('sent');
  await nodes.pass();
  nodes.lose(0, 2);
  nodes.newest.delete(1);
  nodes.newest.set(7, 0);
  put('unsent');
  await nodes.pass(5);
  nodes.commit();
  await nodes.pass();
  assert.equal(outcomes, ['sent THEMIS_SESSION_EXPIRED', 'unsent written']);
});

test('a write that is refused because its idle session was evicted goes to a new one', async () => {
  const { nodes, put, outcomes } = world();
  put('before');
  await nodes.pass();
  nodes.commit();
  nodes.newest.delete(1);
  nodes.newest.set(7, 0);
  for (const key of ['a', 'b']) put(key);
  await nodes.pass(5);
  nodes.commit();
  await nodes.pass();
  assert.equal(outcomes, ['before written', 'a written', 'b written']);
  assert.equal(nodes.log, ['before', 'a', 'b']);
});

test('a write that loses its leader every time is given up', async () => {
  const { nodes, put, outcomes } = world();
  put('a');
  for (let losses = 0; losses <= limits.fruitlessAttachmentsMax; losses++) {
    await nodes.pass(1);
    nodes.lose(0, 1);
  }
  assert.equal(outcomes, ['a THEMIS_OUTCOME_UNKNOWN']);
});

test('a write whose connections fall silent is given up after six of them', async () => {
  const { nodes, put, outcomes } = world();
  put('a');
  for (let losses = 0; losses <= 6; losses++) {
    await nodes.pass(1);
    assert.is(outcomes.length, Number(losses === 6));
    nodes.lose(0, 1, new ThemisError('THEMIS_UNAVAILABLE', '', undefined, { wasSilent: true }));
  }
  assert.equal(outcomes, ['a THEMIS_OUTCOME_UNKNOWN']);
});

test('a session whose numbers are used up is followed by another one', async () => {
  const { nodes, put, outcomes } = world({ sequenceMax: 3 });
  const keys = Array.from({ length: 10 }, (_, i) => `${i}`);
  for (const key of keys) put(key);
  for (let i = 0; i < 6; i++) {
    await nodes.pass();
    nodes.commit();
  }
  assert.equal(nodes.log, keys);
  assert.is(outcomes.length, 10);
  assert.is(nodes.newest.size, 4);
});

test('its memory is bounded; closing answers whoever waits', async () => {
  const { nodes, writer, put, outcomes } = world({ bytesMax: 2_000 });
  const value = Buffer.alloc(1_000);
  const large = () => writer.write([{ type: 'put', key: value, value }]);
  const written = large();
  assert.throws(large, hasCode('THEMIS_OVERLOADED'));
  await nodes.pass();
  nodes.commit();
  await written;
  put('open');
  await nodes.pass();
  writer.close();
  await nodes.pass();
  assert.equal(outcomes, ['open THEMIS_OUTCOME_UNKNOWN']);
});

test('a shard that was split keeps what it has, and the rest leaves in order', async () => {
  let moves = 0;
  const { nodes, writer, put, outcomes } = world({ moved: () => moves++ });
  put('a');
  await nodes.pass();
  nodes.refusal = new ThemisError('THEMIS_SLOT_MOVED', 'moved');
  for (const key of ['b', 'c']) put(key);
  await nodes.pass();
  put('d');
  nodes.commit(1);
  await writer.settled();
  const left = writer.leave();
  assert.is(moves, 1);
  assert.equal(
    left.map(({ operations }) => Buffer.from(operations[0]?.key ?? []).toString()),
    ['b', 'c', 'd'],
  );
  for (const { resolve } of left) resolve();
  await nodes.pass();
  assert.equal(outcomes, ['a written', 'b written', 'c written', 'd written']);
});

const seed = 40;

test(`every write is there once, in order, whoever leads (seeds from ${seed})`, async () => {
  for (let i = 0; i < 40; i++) {
    const random = seededRandom(seed + i).stream('writes');
    const { nodes, put, outcomes } = world({ sequenceMax: 30 });
    const keys: string[] = [];
    for (let step = 0; step < 200; step++) {
      const draw = random.below(10);
      if (draw < 6) {
        keys.push(`${keys.length}`);
        put(keys.at(-1) ?? '');
      } else if (draw < 8) nodes.commit(random.below(nodes.taken.length + 1));
      else if (draw < 9) nodes.lose(random.below(nodes.taken.length + 1), 1 + random.below(3));
      await nodes.pass(random.below(3));
    }
    while (outcomes.length < keys.length) {
      await nodes.pass(40);
      nodes.commit();
    }
    assert.equal(nodes.log, keys, `seed ${seed + i}`);
    assert.ok(outcomes.every((outcome) => outcome.endsWith('written')));
  }
});

test.run();
