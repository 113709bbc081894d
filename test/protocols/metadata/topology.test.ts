/** Records of nodes and shards: read back as written, and refused when a field is wrong. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { SlotMove } from '../../../src/protocols/metadata/index.ts';
import {
  decodeMove,
  decodeNode,
  decodeShard,
  encodeJson,
  encodeShard,
  type NodeRecord,
  type ShardRecord,
} from '../../../src/protocols/metadata/topology.ts';
import { codeOfFailure } from '../../fixtures/failures.ts';
import { bytes } from '../../worlds/embedded.ts';

const node: NodeRecord = {
  node: 3,
  incarnation: 2,
  address: 'a:1',
  zone: 'z',
  state: 'ACTIVE',
};
const move: SlotMove = { from: 1, to: 2, attempt: 0, phase: 'copying' };
const shard: ShardRecord = { shard: 1, members: [1, 3], epoch: 4 };

test('what is written is read back', () => {
  assert.equal(decodeNode(encodeJson(node)), node);
  assert.equal(decodeShard(encodeShard(shard)), shard);
  assert.is(JSON.parse(String(encodeShard(shard))).leader, null, 'for earlier releases');
  assert.equal(decodeMove(encodeJson(move)), move);
});

test('a record with a wrong field is refused', async () => {
  const corrupt = 'THEMIS_STATE_CORRUPT';
  const nodes = [
    { node: -1 },
    { incarnation: 1.5 },
    { address: 5 },
    { zone: null },
    { state: 'BUSY' },
    { state: undefined },
  ];
  for (const wrong of nodes) {
    const text = JSON.stringify({ ...node, ...wrong });
    assert.is(await codeOfFailure(async () => decodeNode(bytes(text))), corrupt, text);
  }
  const shards = [
    { members: [3, 1] },
    { members: [1, 1] },
    { members: ['1'] },
    { members: {} },
    { epoch: '4' },
    { shard: null },
  ];
  for (const wrong of shards) {
    const text = JSON.stringify({ ...shard, ...wrong });
    assert.is(await codeOfFailure(async () => decodeShard(bytes(text))), corrupt, text);
  }
  for (const wrong of [{ from: -1 }, { to: null }, { attempt: '1' }, { phase: 'begun' }]) {
    const text = JSON.stringify({ ...move, ...wrong });
    assert.is(await codeOfFailure(async () => decodeMove(bytes(text))), corrupt, text);
  }
  for (const text of ['', '{', 'null', '7', '[]']) {
    assert.is(await codeOfFailure(async () => decodeNode(bytes(text))), corrupt, text);
  }
});

test.run();
