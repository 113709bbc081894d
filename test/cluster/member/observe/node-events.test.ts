/** The events that a node derives from the revisions of the directory. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { NodeEvents } from '../../../../src/cluster/member/observe/node-events.ts';
import type { NodeMembership, NodeRecord } from '../../../../src/protocols/metadata/index.ts';
import { EventLog } from '../../../../src/runtime/events/index.ts';

function directory(revision: number, zones: readonly string[]): NodeMembership {
  const nodes = zones.map((zone, at): NodeRecord => {
    return { node: at + 1, incarnation: 1, address: `n${at + 1}:1`, zone, state: 'ACTIVE' };
  });
  const self = { node: 1, incarnation: 1, boot: 1 };
  const founding = { clusterId: 'c', groups: 1, founders: 2, starts: [] };
  return { ...founding, phase: 'member', revision, self, nodes, shards: [], slots: null };
}

test('a founder joins in its own zone, which the directory lists later', () => {
  const log = new EventLog({ wallMs: () => 0 });
  const events = new NodeEvents(log, null, 'a');
  events.directory(directory(1, ['default', 'default']));
  events.directory(directory(2, ['a', 'b']));
  assert.equal(
    log.all.map(({ message }) => message),
    ['Node 1 joined at n1:1, in zone a.', 'Node 2 is in zone b.'],
  );
});

test('a new leader of the directory does not announce a finished split again', () => {
  const log = new EventLog({ wallMs: () => 0 });
  const shards = [0, 1, 2].map((shard) => ({ shard, members: [1], epoch: 1 }));
  const events = new NodeEvents(log, { ...directory(1, ['a']), shards }, 'a');
  const move = { from: 1, to: 2, attempt: 1, phase: 'done' } as const;
  events.directory({ ...directory(2, ['a']), shards, move });
  assert.equal(log.all, []);
});

test.run();
