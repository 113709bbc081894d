/** A calm node skips rounds, and any change brings them back. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { NodeRounds } from '../../../../src/cluster/member/start/node-rounds.ts';
import { limits } from '../../../../src/runtime/config/index.ts';
import { EventLog } from '../../../../src/runtime/events/index.ts';
import { ManualClock, memoryTimers } from '../../../doubles/index.ts';

function calmNode() {
  const clock = new ManualClock();
  const events = new EventLog(clock);
  let [gossip, duties, skipped] = [0, 0, 0];
  const observer = {
    isSettled: true,
    leadsDirectory: false,
    syncs: 0,
    signs: () => '',
    skip: () => void skipped++,
  };
  const round = async () => void gossip++;
  const rounds = new NodeRounds({
    timers: memoryTimers(clock),
    events,
    observer,
    gossip: { round },
  });
  rounds.start(() => duties++);
  const run = (count: number, before = () => undefined) => {
    [gossip, duties, skipped] = [0, 0, 0];
    for (let at = 0; at < count; at++) {
      before();
      clock.advance(limits.gossipMs);
    }
    assert.is(duties + skipped, count);
    return { gossip, duties };
  };
  run(limits.calmAfterRounds + 1);
  return { rounds, events, observer, run };
}

type Node = ReturnType<typeof calmNode>;

test('a calm node gossips in every fifth round, and does its duties in every fifteenth', () => {
  assert.equal(calmNode().run(60), { gossip: 12, duties: 4 });
});

test('a write is gossiped in the next round, and only lasting load ends the calm', () => {
  const { rounds, observer, run } = calmNode();
  const write = () => void observer.syncs++;
  assert.is(run(limits.loadRounds - 1, write).gossip, limits.loadRounds - 1);
  assert.ok(rounds.isCalm);
  assert.equal(run(20, write), { gossip: 20, duties: 20 });
});

const changes: Record<string, (node: Node) => unknown> = {
  'a call': ({ rounds }) => rounds.stir(),
  'an event': ({ events }) => events.record('info', 'leader lost', 'Node 2 is gone.'),
  'another sign': ({ observer }) => Object.assign(observer, { signs: () => 'hung' }),
  'a problem': ({ observer }) => Object.assign(observer, { isSettled: false }),
};
for (const [name, change] of Object.entries(changes)) {
  test(`${name} ends the calm`, () => {
    const node = calmNode();
    change(node);
    assert.equal(node.run(10), { gossip: 10, duties: 10 });
  });
}

test.run();
