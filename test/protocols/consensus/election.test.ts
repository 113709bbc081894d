/** Who may lead, and when a leader is lost: only what a quorum sees counts. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ballotOf } from '../../../src/protocols/consensus/ballot.ts';
import {
  areConnected,
  consensusTiming,
  electionDelay,
  hasQuorum,
  mayLead,
  whyLost,
} from '../../../src/protocols/consensus/election.ts';
import type { ClusterView, Membership } from '../../../src/protocols/consensus/index.ts';
import { PaxosGroup } from '../../../src/protocols/consensus/paxos-group.ts';
import { seededRandom } from '../../../src/runtime/io/index.ts';
import { portableKernel } from '../../../src/runtime/kernel/portable.ts';
import { calmView, recoveredOf } from './log-fixture.ts';

const isLost = (...given: Parameters<typeof whyLost>) => whyLost(...given) !== null;

/** Node 1's view: links that carry, as `from>to`, with a star for every node. */
function viewOf(
  links: readonly string[],
  change: { fit?: boolean; unfit?: number; boot?: number } = {},
): ClusterView {
  const carries = (from: number, to: number): boolean => {
    return from === to || links.includes(`${from}>${to}`) || links.includes('*');
  };
  const nodes = [1, 2, 3, 4, 5];
  return {
    fit: change.fit ?? true,
    leaderless: 0,
    graceMs: 0,
    version: 1,
    hears: (node) => carries(node, 1),
    heardBy: (node) => {
      return new Set(carries(node, 1) ? nodes.filter((other) => carries(other, node)) : []);
    },
    isFit: (node) => node !== change.unfit,
    leadsLast: () => false,
    bootOf: () => change.boot ?? 7,
  };
}

function membershipOf(voters: number, learner?: number): Membership {
  const members = Array.from({ length: voters }, (_, i) => {
    const role = i + 1 === learner ? ('learner' as const) : ('voter' as const);
    return { node: i + 1, incarnation: 1, role };
  });
  return { epoch: 1, members, removed: [] };
}

const three = membershipOf(3);
const at = (node: number, incarnation = 1) => ({ node, incarnation });
const leaderOf = (node: number, boot = 7) => ({ ballot: ballotOf(3, 0, node), boot });

test('a link that works one way only connects nobody', () => {
  assert.ok(areConnected(viewOf(['2>1', '1>2']), 1, 2));
  assert.not(areConnected(viewOf(['2>1']), 1, 2));
  assert.not(areConnected(viewOf(['1>2']), 1, 2));
  assert.ok(areConnected(viewOf([]), 1, 1));
  assert.not(hasQuorum(viewOf(['2>1', '3>1']), three, 1));
  assert.ok(hasQuorum(viewOf(['2>1', '1>2']), three, 1));
});

test('a voter leads that is fit and connected to a quorum', () => {
  assert.ok(mayLead(viewOf(['*']), three, at(1)));
  assert.not(mayLead(viewOf(['*'], { fit: false }), three, at(1)));
  assert.not(mayLead(viewOf([]), three, at(1)));
  assert.not(mayLead(viewOf(['*']), membershipOf(3, 1), at(1)), 'a learner');
  assert.not(mayLead(viewOf(['*']), three, at(4)), 'no member');
  assert.not(mayLead(viewOf(['*']), three, at(1, 2)), 'it forgot what its former self promised');
  assert.ok(mayLead(viewOf([]), membershipOf(1), at(1)), 'alone');
});

test('a leader is lost that is connected to fewer than a quorum', () => {
  assert.not(isLost(leaderOf(2), viewOf(['*']), three));
  assert.ok(isLost(leaderOf(2), viewOf([]), three));
  assert.ok(isLost(leaderOf(2), viewOf(['3>1', '1>3']), three), 'nobody hears it');
  assert.ok(isLost(leaderOf(2), viewOf(['*']), membershipOf(3, 2)), 'a learner leads nobody');
});

test('a leader that others hear is not lost to one that does not hear it', () => {
  assert.not(isLost(leaderOf(2), viewOf(['3>1', '1>3', '2>3', '3>2']), three));
  assert.not(isLost(leaderOf(2), viewOf(['3>1', '1>3', '2>3']), three), 'node 3 would know');
});

test('a leader that hears nobody is lost to those who hear it', () => {
  assert.ok(isLost(leaderOf(2), viewOf(['2>1', '2>3', '3>1', '1>3']), three));
});

test('a leader in the middle of a star is not lost to those at its ends', () => {
  const links = ['3>1', '1>3', '3>2', '2>3', '3>4', '4>3', '3>5', '5>3'];
  assert.not(isLost(leaderOf(3), viewOf(links), membershipOf(5)));
});

test('a leader is lost that restarted, is not fit, or is no voter', () => {
  assert.ok(isLost(leaderOf(2), viewOf(['*'], { boot: 8 }), three));
  assert.not(isLost(leaderOf(2, 0), viewOf(['*'], { boot: 8 }), three), 'its start is not known');
  assert.ok(isLost(leaderOf(2), viewOf(['*'], { unfit: 2 }), three));
  assert.not(isLost(leaderOf(2), viewOf(['*'], { unfit: 3 }), three));
  assert.ok(isLost(leaderOf(2), viewOf(['*']), membershipOf(3, 2)));
  assert.ok(isLost(leaderOf(4), viewOf(['*']), three));
});

test('a lost leader has a cause', () => {
  const causes = [
    whyLost(leaderOf(2), viewOf([]), three),
    whyLost(leaderOf(2), viewOf(['*'], { boot: 8 }), three),
    whyLost(leaderOf(2), viewOf(['*'], { unfit: 2 }), three),
    whyLost(leaderOf(4), viewOf(['*']), three),
  ];
  assert.equal(causes, ['silent', 'restarted', 'unfit', 'removed']);
});

const usual = { leaderless: 0, backoff: 1 };

test('delays are within their bounds, and differ', () => {
  const random = seededRandom(1).stream('delays');
  const delays = Array.from({ length: 200 }, () => electionDelay(consensusTiming, random, usual));
  const { electionMinMs, electionMaxMs } = consensusTiming;
  assert.ok(delays.every((delay) => delay >= electionMinMs && delay < electionMaxMs));
  assert.ok(new Set(delays).size > 50);
});

test('where many groups have no leader, their elections are spread out', () => {
  const random = seededRandom(1).stream('delays');
  const many = { ...usual, leaderless: 2_000 };
  const delays = Array.from({ length: 200 }, () => electionDelay(consensusTiming, random, many));
  const late = delays.filter((delay) => delay >= consensusTiming.electionMaxMs);
  assert.ok(late.length > 100);
  assert.ok(delays.every((delay) => delay < consensusTiming.electionMaxMs + 2_000));
});

test('the first election allows for a slow leader, unless all members share a process', () => {
  const waitsMs = [consensusTiming, { ...consensusTiming, isOneProcess: true } as const].map(
    (timing) => {
      const group = new PaxosGroup({
        ...{ group: 1, self: { node: 1, incarnation: 1 }, priority: 0, timing },
        ...{ kernel: portableKernel, random: seededRandom(1).stream('delays') },
        view: { ...calmView, graceMs: 3_750 },
        recovered: recoveredOf(),
      });
      group.step({ type: 'tick' }, 0, []);
      return group.wakeAtMs;
    },
  );
  assert.equal(
    waitsMs.map((ms) => ms > 3_750),
    [true, false],
  );
});

test('a candidate gets time, unless it is a former voter with an older log', () => {
  const waits = (role: 'voter' | 'learner', epoch: number): boolean => {
    const members = [
      { ...at(1), role: 'voter' as const },
      { ...at(2), role },
    ];
    const own = ballotOf(5, 0, 1);
    const base = { promised: own, baseBallot: own, baseIndex: 9, commitIndex: 9 };
    const group = new PaxosGroup({
      ...{ group: 1, self: at(1), priority: 0, view: viewOf(['*']) },
      ...{ kernel: portableKernel, random: seededRandom(1).stream('delays') },
      recovered: recoveredOf({ ...base, membership: { epoch: 2, members, removed: [] } }),
    });
    const log = { lastBallot: ballotOf(epoch, 0, 2), lastIndex: 9, commitIndex: 0 };
    const message = { type: 'prepare', group: 1, ballot: ballotOf(7, 0, 2), ...log } as const;
    group.step({ type: 'message', from: at(2), message }, 0, []);
    return group.role.kind === 'follower' && group.wakeAtMs >= consensusTiming.phaseOneMs;
  };
  assert.equal([waits('voter', 4), waits('learner', 6), waits('learner', 4)], [true, true, false]);
});

test.run();
