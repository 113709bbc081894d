/** The messages of three-phase commit, as a node decodes them. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { votingMessage } from '../../../../src/protocols/transaction/index.ts';
import { bufferOf, isThemisError } from '../../../../src/runtime/base/index.ts';
import { bodyOf, bodyReader } from '../../../../src/runtime/codec/index.ts';
import { limits } from '../../../../src/runtime/config/index.ts';

function prepare(rank: number, length: number) {
  const shards = Array.from({ length }, (_, shard) => shard);
  return { kind: 'prepare', position: { rank, shards } } as const;
}

function received(message: ReturnType<typeof prepare>) {
  const body = bodyOf((writer) => votingMessage.write(writer, message));
  return votingMessage.read(bodyReader(bufferOf(body)));
}

test('a rank must be an index of the shards, which a cluster must be able to have', () => {
  const most = limits.shardsOfClusterMax;
  for (const message of [prepare(0, 3), prepare(2, 3), prepare(most - 1, most)]) {
    assert.equal(received(message), message);
  }
  const isInvalid = (error: unknown) => isThemisError(error, 'THEMIS_MESSAGE_INVALID');
  for (const message of [
    prepare(3, 3),
    prepare(2 ** 40, 3),
    prepare(0, 0),
    prepare(most, 2 * most),
  ]) {
    assert.throws(() => received(message), isInvalid);
  }
});

test.run();
