/** The verdict on a cluster, by the reports of its nodes. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { CatchUp } from '../../../src/cluster/member/observe/catch-up.ts';
import { whyCatchingUp, whyNotStoring } from '../../../src/cluster/member/observe/node-checks.ts';
import { sumOfReports } from '../../../src/storage/blob/index.ts';
import type { ArchiveStatus, NodeReport, ReportedNode } from '../../../src/store/contract/index.ts';
import { judge } from '../../../src/store/health/index.ts';
import { clusterText } from '../../../src/tools/cli/cluster/text.ts';
import { createTerminal } from '../../../src/tools/cli/text/terminal.ts';
import { Capture } from '../../tools/cli/in-process.ts';

type Replica = Partial<NodeReport['groups'][number]>;
type Change = Partial<NodeReport> & {
  replica?: Replica;
  state?: ReportedNode['state'];
  isSilent?: true;
};
/** By node; null: it is silent. */
type Changes = Readonly<Record<number, Change | null>>;

/** Node 1 leads the metadata shard and shard 1. `placed`: the nodes that should hold them. */
function healthOf(count: number, changes: Changes = {}, placed?: number[], voting = placed) {
  const all = Array.from({ length: count }, (_, at) => at + 1);
  const nodes = all.map((node): ReportedNode => {
    const { replica, state = 'ACTIVE', isSilent, ...change } = changes[node] ?? {};
    const record = { node, address: `10.0.0.${node}:7101`, zone: 'a', state, incarnation: 1 };
    if (changes[node] === null || isSilent) return { ...record, report: null, why: 'refused' };
    const voters = voting ?? all;
    const groups = (voters.includes(node) || replica ? [0, 1] : []).map((group) => ({
      ...{ group, voters, leader: 1, incarnation: 1, commit: 500, applied: 500, isCaughtUp: true },
      role: node === 1 ? ('leader' as const) : ('follower' as const),
      isServing: node === 1,
      ...replica,
    }));
    return { ...record, report: { kernel: '', findings: [], hears: all, groups, ...change } };
  });
  const shards = [0, 1].map((shard) => ({ shard, nodes: placed ?? all, slots: shard * 4096 }));
  return judge({ kind: 'cluster', nodes, shards });
}

const full = { notStoring: 'its drive is full' };
const behind = { replica: { commit: 100, applied: 100, isCaughtUp: false } };
const stalled = { ...full, replica: { applied: 100 } };
const learner = { replica: { role: 'learner', commit: 50, applied: 50 } } as const;
const draining = { phase: 'draining' } as const;
const values = (documentsDegraded: number, redundancyLeft: number, lost = 0): Change => {
  const status = lost > 0 ? 'FAILED' : 'DEGRADED';
  const counts = { documentsDegraded, redundancyLeft, documentsUnrecoverable: lost, lastScan: 1 };
  const sizes = { documentsScanned: 10, documentsHealthy: 10 - documentsDegraded - lost };
  return { shards: [{ ...sumOfReports([]), ...counts, ...sizes, shardId: '1', status }] };
};

const stepsDown = { replica: { role: 'follower', leader: 3, hasLeftLeader: true } } as const;
const alone = (node: number): Change => ({ ...stepsDown, hears: [node] });
const electing = { hears: [2, 3], replica: { leader: null, hasLeftLeader: true } } as const;
const starting = { groups: [], waitsFor: 'it reads its log' };
/** Node 3 gives its replicas up, and believes that it votes. */
const gives: Change = {
  groups: [],
  outgoing: [0, 1].map((group) => ({
    ...{ group, voters: [1, 2, 3], leader: 1, incarnation: 1, commit: 500, applied: 500 },
    role: 'follower',
  })),
};

type Row = [ReturnType<typeof judge>, verdict: string, mayFail: number, mayStop: number[], RegExp];

test('each node has the name of its release', () => {
  const health = healthOf(5, {
    1: { version: '0.5.0' },
    2: { version: '0.6.0' },
    3: { version: '0.6.0' },
    4: { version: '0.5.0' },
    5: null,
  });
  const releases = health.nodes.map(({ release }) => release);
  assert.equal(releases, ['0.5.0', '0.6.0', '0.6.0', '0.5.0', undefined]);
  const streams = { stdout: new Capture(80), stderr: new Capture(80), env: {} };
  const text = clusterText(health, createTerminal(streams, false));
  assert.equal(text.match(/(?<= )0\.\d\.0\w?/g), releases.slice(0, 4));
});

test('the new shard of a split gives no finding until it has slots', () => {
  const both = (commit: number): Change => ({
    groups: [0, 1, 2].map((group) => {
      const own = group === 2 ? { commit, isCaughtUp: false } : { commit: 500, isCaughtUp: true };
      return {
        group,
        voters: [1, 2, 3],
        leader: 1,
        incarnation: 1,
        applied: 0,
        ...own,
        role: commit > 0 ? 'leader' : 'follower',
      };
    }),
  });
  const { verdict, groups } = healthOf(3, { 1: both(500), 2: both(0), 3: both(0) });
  assert.equal([verdict, groups[2]?.replicas[1]?.problem], ['healthy', 'behind']);
});

test('a replica that is behind on a full disk does not make its shard writable', () => {
  const { groups } = healthOf(3, { 2: full, 3: { ...full, ...behind } });
  assert.ok(groups.every(({ isReadable, isWritable }) => isReadable && !isWritable));
});

test('problems are joined by their kind, whatever their words', () => {
  const shared = (node: number, problem: string) =>
    ({ kind: 'shared', nodes: [node], problem }) as const;
  const own = (node: number) => ({ kind: 'sentence', text: `Node ${node}: A fault.` }) as const;
  const { causes, findings } = healthOf(3, {
    1: { problems: [own(1), shared(1, 'its archive fails.'), shared(1, 'Fenced.')] },
    2: { problems: [own(2), shared(2, 'its archive fails.'), shared(2, 'its archive fails.')] },
    3: { problems: [shared(3, 'Fenced.')] },
  });
  const joined = ['Nodes 1 and 2: its archive fails.', 'Nodes 1 and 3: Fenced.'];
  assert.equal(causes.slice(0, 3), ['Node 1: A fault.', ...joined]);
  assert.equal(findings, [
    ...['Node 1: A fault.', 'Node 1: its archive fails.', 'Node 1: Fenced.'],
    ...['Node 2: A fault.', 'Node 2: its archive fails.', 'Node 3: Fenced.'],
  ]);
});

const rows: Row[] = [
  [healthOf(3), 'healthy', 1, [1, 2, 3], /^Healthy: 3 nodes, 1 shard; 1 node may fail\.$/],
  [healthOf(5), 'healthy', 2, [1, 2, 3, 4, 5], /; 2 nodes may fail\.$/],
  [healthOf(1), 'healthy', 0, [], /^Healthy: 1 node, 1 shard; no node may fail\.$/],
  [
    healthOf(3, { 2: null }),
    'degraded',
    0,
    [2],
    /^Node 2 does not answer\. All .* no further node/,
  ],
  [healthOf(5, { 2: null }), 'degraded', 1, [1, 2, 3, 4, 5], /; 1 further node may fail\.$/],
  [
    healthOf(3, { 2: null, 3: null }),
    'failed',
    0,
    [],
    /^Shard 1 cannot be read or written\. Nodes 2 and 3 do not answer\.$/,
  ],
  [
    healthOf(3, { 1: { replica: { role: 'candidate', leader: null } } }),
    'failed',
    0,
    [1, 2, 3],
    /^Shard 1 cannot be read/,
  ],
  // Nodes without replicas: all data is available without them, but a start needs a majority.
  [healthOf(6, { 5: null, 6: null }, [1, 2, 3]), 'degraded', 1, [1, 2, 3, 4, 5, 6], /^Nodes 5 and/],
  [healthOf(6, { 4: null, 5: null, 6: null }, [1, 2, 3]), 'degraded', 1, [4, 5, 6], /^Nodes 4, 5/],
  [healthOf(3, { 3: full }), 'degraded', 0, [3], /^Node 3: its drive is full\. All .* no node may/],
  [healthOf(3, { 2: full, 3: full }), 'failed', 0, [], /^Shard 1 cannot be written\. Node 2: its/],
  [healthOf(3, { 3: behind }), 'degraded', 0, [3], /^Node 3 has not caught up in shard 1\./],
  [healthOf(3, { 3: { replica: { commit: 100 } } }), 'healthy', 1, [1, 2, 3], /^Healthy/],
  [
    healthOf(3, { 3: { replica: { commit: 498, isCaughtUp: false } } }),
    'healthy',
    1,
    [1, 2, 3],
    /^Healthy/,
  ],
  [
    healthOf(3, { 3: { isExpired: true } }),
    'degraded',
    0,
    [3],
    /^The certificate of node 3 has exp/,
  ],
  [healthOf(3, { 1: { hears: [1, 2] } }), 'degraded', 0, [3], /^Node 3 is cut off from the leader/],
  // Nodes join a cluster that one node founded: before and after the directory places replicas.
  [healthOf(3, {}, [1]), 'degraded', 0, [2, 3], /^Not all replicas of shard 1 are in place yet\./],
  [healthOf(3, { 3: learner }, [1, 2, 3], [1, 2]), 'degraded', 0, [3], /^Not all replicas/],
  [healthOf(4, { 4: learner }, [1, 2, 4], [1, 2, 3]), 'healthy', 1, [1, 2, 3, 4], /^Healthy/],
  // A move: while node 4 copies, when both vote, and after node 3 was removed.
  [healthOf(4, { 3: gives, 4: learner }, [1, 2, 4], [1, 2, 3]), 'healthy', 1, [1, 2, 3, 4], /^Hea/],
  [healthOf(4, { 3: gives }, [1, 2, 4], [1, 2, 3, 4]), 'healthy', 1, [1, 2, 3, 4], /^Healthy/],
  [healthOf(4, { 3: gives, 4: null }, [1, 2, 4]), 'degraded', 0, [3, 4], /^Node 4 does not/],
  [
    healthOf(4, { 3: gives, 4: { replica: { role: 'learner' } } }, [1, 2, 4], [1, 2, 3, 4]),
    'healthy',
    1,
    [1, 2, 3, 4],
    /^Healthy/,
  ],
  // A handover is no outage; a leader that gives up for lack of a majority is.
  [healthOf(3, { 1: stepsDown }), 'healthy', 1, [1, 2, 3], /^Healthy/],
  [healthOf(3, { 1: alone(1), 2: alone(2), 3: alone(3) }), 'failed', 0, [1, 2, 3], /^Shard 1 can/],
  // Node 1 stood still: it has stepped down, or still leads while the others elect.
  [healthOf(3, { 1: stepsDown, 2: electing, 3: electing }), 'healthy', 1, [1, 2, 3], /^Healthy/],
  [healthOf(3, { 2: electing, 3: electing }), 'degraded', 0, [], /^Node 2 is cut off/],
  [healthOf(3, { 1: stepsDown, 2: null, 3: null }), 'failed', 0, [], /^Shard 1 cannot/],
  [healthOf(3, { 3: starting }), 'degraded', 0, [3], /^Node 3 does not serve yet: [^.]*\. All/],
  [healthOf(3, { 2: starting, 3: starting }), 'failed', 0, [], /^Shard 1 cannot/],
  [healthOf(3, { 2: draining, 3: draining }), 'healthy', 1, [2], /^Healthy/],
  [healthOf(5, { 1: values(1, 0) }), 'degraded', 0, [], /^1 large value lacks fragments/],
  [healthOf(5, { 1: values(7, 1) }), 'degraded', 1, [1, 2, 3, 4, 5], /^7 large values lack/],
  [healthOf(5, { 1: values(7, 1, 2) }), 'failed', 0, [1, 2, 3, 4, 5], /^2 large values have lost/],
];

test('only replicas that vote, store and have caught up count', () => {
  for (const [at, [health, verdict, mayFail, mayStop, sentence]] of rows.entries()) {
    const free = health.nodes.filter(({ whyNotStop }) => whyNotStop === null);
    const found = [health.verdict, health.mayFail, free.map(({ node }) => node)];
    assert.equal(found, [verdict, mayFail, mayStop], `row ${at}: ${health.sentence}`);
    assert.match(health.sentence, sentence);
    assert.is(health.findings.length === 0, verdict === 'healthy');
  }
});

const wantsFive = { directory: { revision: 1, departing: [], placed: [], replicasWanted: 5 } };

test('a cluster that was given five replicas says what it lacks for them', () => {
  assert.match(healthOf(3, { 1: wantsFive }).sentence, /^5 replicas need 5 nodes, and .* has 3/);
  assert.match(healthOf(5, { 1: wantsFive }, [1, 2, 3]).sentence, /^Not all replicas of /);
  assert.match(healthOf(5, { 1: wantsFive }).sentence, /^Healthy: .* 2 nodes may fail/);
  const narrow = healthOf(5, { 1: { ...wantsFive, parityMin: 1 } });
  assert.match(`${narrow.mayFail} ${narrow.caveats}`, /^1 .*can lose only one node/);
  const leaving = healthOf(5, { 1: wantsFive, 5: { state: 'DRAINING' } });
  assert.is(leaving.activities[0]?.waitsFor, 'a further node to take its replicas');
});

test('a second of five nodes may stop, unless the parity of a large value covers only one', () => {
  const mayStop = (parityMin: number, first: Change | null) => {
    const changes = { 1: { parityMin, fragments: 1 }, 2: { fragments: 1 }, 5: first };
    return healthOf(5, changes).nodes[1]?.whyNotStop === null;
  };
  const firsts = [null, { ...draining, fragments: 1 }];
  assert.equal(
    firsts.map((first) => mayStop(2, first)),
    [true, true],
  );
  assert.equal(
    firsts.map((first) => mayStop(1, first)),
    [false, false],
  );
});

test('the writer of an archive may not stop while it has restore points to lose', () => {
  const sound = { location: 'a', earliestMs: 1, archivedMs: 2, baseMs: 1, problem: null };
  const cases: [Pick<ArchiveStatus, 'state' | 'lagMs'> & Partial<ArchiveStatus>, boolean][] = [
    [{ state: 'shipping', lagMs: 1_000 }, true],
    [{ state: 'shipping', lagMs: 20_000 }, false],
    [{ state: 'failing', lagMs: 2_000 }, false],
    [{ state: 'starting', lagMs: 20_000 }, false],
    [{ state: 'failing', lagMs: 20_000, archivedMs: null }, true],
    [{ state: 'standby', lagMs: 20_000 }, true],
    [{ state: 'fenced', lagMs: 20_000 }, true],
  ];
  for (const [status, mayStop] of cases) {
    const { nodes } = healthOf(3, { 1: { archive: { ...sound, ...status } } });
    const found = nodes.map(({ whyNotStop }) => whyNotStop === null);
    assert.equal(found, [mayStop, true, true], JSON.stringify(status));
  }
});

test('a replica that has the whole log shows the step of its restore, and no entries', () => {
  const subject = 'Node 3 restores its state of shard 1';
  const cases: [Replica, string | undefined][] = [
    [{ restore: { step: 'rebuilding' }, applied: 7 }, `${subject} from its own files.`],
    [{ restore: { step: 'copying' } }, `${subject}; waits for a copy from the leader.`],
    [
      { restore: { step: 'asking', peers: [2] } },
      `${subject}; waits for node 2 to give the damaged ranges.`,
    ],
    [
      { restore: { step: 'fetching', bytes: 5_000 } },
      `${subject}: 5,000 bytes of damaged ranges fetched.`,
    ],
    [
      { restore: { step: 'replaying' }, applied: 7 },
      'Node 3 catches up in shard 1: 7 of 500 entries.',
    ],
    [{}, `${subject}.`],
    [{ restore: { step: 'asking', peers: [] }, hasLostKeys: true }, undefined],
  ];
  for (const [replica, sentence] of cases) {
    const { activities } = healthOf(3, { 3: { replica: { isRestoring: true, ...replica } } });
    assert.is(activities.find(({ shard }) => shard === 1)?.sentence, sentence);
  }
});

test('every node with lost keys is damaged, and a shard only if its leader is', () => {
  const lost = { replica: { hasLostKeys: true } };
  const follower = { replica: { hasLostKeys: true, isRestoring: true } };
  const judged = (changes: Changes) => {
    const { nodes, verdict, damagedShards } = healthOf(3, changes);
    return [nodes.map(({ condition }) => condition).join(), verdict, damagedShards];
  };
  assert.equal(judged({ 3: follower }), ['ok,ok,damaged', 'degraded', undefined]);
  const all = judged({ 1: lost, 2: follower, 3: follower });
  assert.equal(all, ['damaged,damaged,damaged', 'failed', [0, 1]]);
});

test('a deposed leader that still names itself is outvoted', () => {
  const stale = { replica: { role: 'leader', leader: 3, commit: 494, applied: 494 } } as const;
  const { leader, behind: lag } = healthOf(3, { 3: stale }).groups[1] ?? {};
  assert.equal([leader, lag], [1, 6]);
});

test('large values count as lost only when no node can still have their fragments', () => {
  const lost = values(0, 0, 2);
  const outdated = { shards: lost.shards?.map((one) => ({ ...one, lastScan: null })) ?? [] };
  const waits = '2 large values are unreadable for now: the repair waits for';
  const rows: [Changes, string][] = [
    [{ 1: lost }, '2 large values have lost too many fragments.'],
    [{ 1: lost, 3: null }, `${waits} node 3 to return.`],
    [{ 1: lost, 3: starting }, `${waits} node 3 to return.`],
    [{ 1: lost, 3: { state: 'LOST' } }, `${waits} node 3 to return.`],
    [{ 1: outdated }, `${waits} a survey of all nodes.`],
  ];
  for (const [changes, finding] of rows) {
    const { verdict, causes } = healthOf(3, changes);
    assert.equal([verdict, causes[0]], ['failed', finding]);
  }
});

test('work in progress says how far it is, and what it waits for', () => {
  const split = { from: 1, to: 2, phase: 'copying', keys: 1200, failure: 'No room.' } as const;
  const cases: [ReturnType<typeof judge>, string][] = [
    [
      healthOf(3, { 3: { ...behind, ...full } }),
      'Node 3 catches up in shard 1: 100 of 500 entries; waits for the disk of node 3.',
    ],
    [
      healthOf(4, { 4: learner }, [1, 2, 4], [1, 2, 3]),
      'Node 4 copies shard 1: 50 of 500 entries.',
    ],
    [
      healthOf(4, { 4: null }, [1, 2, 4], [1, 2, 3]),
      'Node 4 copies shard 1: 0 of 500 entries; waits for node 4 to answer, or for themis cluster leave 4.',
    ],
    [healthOf(3, { 3: starting }), 'Node 3 catches up in shard 1: 0 of 500 entries.'],
    [
      healthOf(3, { 3: { state: 'DRAINING' } }),
      'Node 3 leaves: 0 of 1 shards; waits for a further node to take its replicas.',
    ],
    [
      healthOf(4, { 3: { state: 'DRAINING' } }, [1, 2, 3, 4], [1, 2, 3, 4]),
      'Node 3 leaves: 0 of 1 shards.',
    ],
    [
      healthOf(4, { 3: { state: 'LOST', groups: [] } }, [1, 2, 3], [1, 2]),
      'The replicas of lost node 3 move: 0 of 1 shards.',
    ],
    [
      healthOf(
        4,
        { 2: { state: 'LOST', isSilent: true }, 3: { state: 'LOST', isSilent: true } },
        [1, 2, 3],
        [1],
      ),
      'The replicas of lost node 3 move: 0 of 1 shards.',
    ],
    [
      healthOf(3, { 1: draining, 2: full, 3: null }),
      'Node 1 hands over its leadership: 0 of 1 shards; waits for a replica of shard 1 that has caught up.',
    ],
    [
      healthOf(3, { 1: { split } }),
      'Shard 1 splits, and copies keys to shard 2: 1,200 keys; waits for its next attempt (No room).',
    ],
    [
      healthOf(3, { 1: values(4, 0), 2: null }),
      'Large values of shard 1 are being repaired: 6 of 10 values; waits for node 2 to answer.',
    ],
  ];
  for (const [{ activities }, sentence] of cases) assert.is(activities.at(-1)?.sentence, sentence);
});

test('the drain of the last node says what it waits for', () => {
  const { activities } = healthOf(3, { 1: draining, 2: draining, 3: draining });
  const waits = activities.map(({ waitsFor }) => waitsFor);
  assert.equal(waits, ['a node that does not drain', 'its restart', 'its restart']);
});

test('a judge with an old directory takes no replica that was given up for a new one', () => {
  const record = { node: 5, address: '10.0.0.5:7101', zone: 'a', incarnation: 1 };
  const [before, after] = [
    [1, 2, 3, 4, 5],
    [1, 2, 3, 4],
  ];
  const placed = [0, 1].map((shard) => [shard, ...after]);
  const directory = { revision: 9, placed, departing: [{ ...record, state: 'DRAINING' as const }] };
  const old = { directory: { revision: 8, placed: [], departing: [] } };
  for (const leaver of [{ groups: [] }, { replica: { voters: before } }]) {
    const changes = { 1: old, 2: { directory }, 5: leaver };
    const { verdict, activities } = healthOf(5, changes, before, after);
    const sentences = activities.map(({ sentence }) => sentence);
    assert.equal([verdict, sentences], ['healthy', ['Node 5 leaves: 1 of 1 shards.']]);
  }
});

test('a leave says when large values need more nodes than would remain', () => {
  const waitOf = (stripeWidthMax: number) => {
    const changes: Changes = { 1: { stripeWidthMax }, 4: { state: 'DRAINING', fragments: 6 } };
    return healthOf(4, changes, [1, 2, 3]).activities[0]?.waitsFor ?? '';
  };
  assert.is(waitOf(3), '6 fragments to move');
  const silent = healthOf(4, { 4: { state: 'DRAINING', isSilent: true } }, [1, 2, 3]);
  assert.is(silent.activities[0]?.waitsFor, 'node 4 to answer, or to count as lost');
  assert.match(waitOf(4), /have 4 fragments, and 3 nodes would remain\. Add .* cluster stay 4$/);
});

test('a node is ready once it has caught up, and not while it falls behind on a full disk', () => {
  const cases: [ReturnType<typeof judge>, isCaughtUp: boolean, isStoring: boolean][] = [
    [healthOf(3), true, true],
    [healthOf(3, { 2: null }), true, true],
    [healthOf(3, { 1: null }), false, true],
    [healthOf(3, { 3: behind }), false, true],
    [healthOf(3, { 3: learner }, [1, 2, 3], [1, 2]), false, true],
    [healthOf(3, { 3: { ...behind, ...full } }), false, false],
    [healthOf(3, { 1: full, 2: full, 3: full }), true, true],
    // A replica learns of commits that it can neither log nor apply.
    [healthOf(3, { 3: full }), true, false],
    [healthOf(3, { 2: full, 3: stalled }), true, false],
    [healthOf(3, { 2: full, 3: full }), true, true],
    [healthOf(3, { 1: stalled, 2: stalled, 3: stalled }), true, true],
    [healthOf(3, { 3: { replica: stalled.replica } }), true, true],
  ];
  for (const [at, [health, ...wanted]] of cases.entries()) {
    assert.equal(
      [whyCatchingUp(3, health) === '', whyNotStoring(3, health) === ''],
      wanted,
      `${at}`,
    );
  }
});

test('lag is measured in time: a replica that follows a busy leader has caught up', () => {
  // The leader commits 1,000 entries a second.
  const verdicts = (own: (second: number) => number): string => {
    const catchUp = new CatchUp();
    const seconds = Array.from({ length: 12 }, (_, second) => {
      catchUp.sample(1_000 * (second + 10), own(second), 1_000 * second);
      return catchUp.isCaughtUp(own(second), 1_000 * second) ? '+' : '-';
    });
    return seconds.join('');
  };
  assert.is(
    verdicts((second) => 1_000 * (second + 10) - 300),
    '-+++++++++++',
  );
  assert.is(
    verdicts((second) => 2_000 * second),
    '--------++++',
  );
  assert.is(
    verdicts(() => 10_000),
    '++++++------',
  );
});

test('the tables fit 80 columns, and a finding stays text', () => {
  const streams = { stdout: new Capture(80), stderr: new Capture(80), env: {} };
  const leaves = { state: 'DRAINING' } as const;
  const health = healthOf(5, {
    2: null,
    3: { problems: [{ kind: 'sentence', text: '\x1b[2J' }] },
    4: leaves,
  });
  const [first = '', ...lines] = clusterText(health, createTerminal(streams, false)).split('\n');
  assert.match(first, '\\x1b[2J');
  for (const line of lines) assert.ok(line.length <= 80, line);
  assert.match(lines.join('\n'), /^ +2 {2}10\.0\.0\.2:7101 +a +silent +- +0 +1$/m);
  assert.match(lines.join('\n'), /^ +1 {2}node 1 +1, 2, 3, 4, 5 +4,096 +0$/m);
  assert.match(lines.join('\n'), /^ +4 {2}10\.0\.0\.4:7101 +a +leaving /m);
  assert.match(lines.join('\n'), /^node 2 {2}refused$/m);
});

test('a cluster with large values is healthy only after a survey of its present nodes', () => {
  const whole = { ...sumOfReports([]), shardId: '1', documentsScanned: 6, lastScan: 1 };
  const leader = { shards: [whole], fragments: 6 };
  const outdated = { ...leader, shards: [{ ...whole, lastScan: null }] };
  const lost = { node: 3, address: '', zone: 'a', incarnation: 1, state: 'LOST' } as const;
  const skipping = { ...leader, directory: { revision: 1, departing: [lost], placed: [] } };
  const betweenLeaders = { fragments: 6, replica: { isServing: false } };
  for (const first of [outdated, skipping, betweenLeaders]) {
    const { sentence, nodes } = healthOf(3, { 1: first });
    const cause = 'Large values may lack copies: their survey has not ended.';
    assert.is(sentence, `${cause} All data is available; no node may fail.`);
    for (const { whyNotStop } of nodes) assert.match(`${whyNotStop}`, 'survey');
  }
  for (const first of [leader, { ...outdated, fragments: 0 }]) {
    assert.is(healthOf(3, { 1: first }).sentence, 'Healthy: 3 nodes, 1 shard; 1 node may fail.');
  }
});

test('no node may stop while large values get their copies, unless the repair must wait', () => {
  const lacking = values(6, 1);
  const shards = lacking.shards?.map((one) => ({ ...one, status: 'REBUILDING' as const })) ?? [];
  const whyNot = (changes: Changes) => healthOf(5, changes).nodes[1]?.whyNotStop;
  assert.is(whyNot({ 1: { shards } }), 'The repair of 6 large values has not ended.');
  assert.is(whyNot({ 1: lacking }), null);
  assert.is(whyNot({ 1: { shards }, 5: null }), null);
});

test('no node may stop before a survey has ended, also if one has failed', () => {
  for (const lastError of [null, 'Node 2 did not say which fragments it has.']) {
    const shards = [{ ...sumOfReports([]), shardId: '1', lastError }];
    for (const { whyNotStop } of healthOf(3, { 1: { shards } }).nodes) {
      assert.match(`${whyNotStop}`, 'survey of large values has not ended');
    }
  }
});

test('logs that hold different writes are a finding', () => {
  const findingsOf = (...sizes: number[]): string => {
    const changes = Object.fromEntries(
      sizes.map((mib, at) => [at + 1, { segmentBytes: mib << 20 }]),
    );
    return healthOf(3, changes).findings.join();
  };
  assert.equal([findingsOf(1, 1), findingsOf(18, 32, 64)], ['', '']);
  assert.match(findingsOf(1, 1, 64), /unequal segmentBytes .*node 2: 1048576, node 3: 67108864/);
});

test('large values keep a node while their shard has no report, or it may have lost ones', () => {
  const mayStop = (first: Change, second: Change = {}): boolean[] => {
    const { nodes } = healthOf(5, { 1: first, 2: second });
    return nodes.slice(0, 2).map(({ whyNotStop }) => whyNotStop === null);
  };
  assert.equal(mayStop(values(0, 1)), [true, true]);
  assert.equal(
    mayStop({ replica: { isServing: false }, fragments: 1 }),
    [false, false],
    'between two leaders',
  );
  assert.equal(mayStop(values(0, 1, 1), starting), [true, false]);
  assert.equal(mayStop(values(2, 0), { isDeviceFailed: true }), [false, true]);
});

test('a copy shows its bytes, phase, attempt and time, as its furthest sender reports them', () => {
  const base = { shard: 1, node: 3, attempt: 2, unit: 'bytes', total: 4_000 } as const;
  const moving = { ...base, done: 1_000, secondsLeft: 15, stalledSeconds: 0 };
  const ignored = { ...base, done: 0, secondsLeft: null, stalledSeconds: 99 };
  const rows = [
    [{}, '1,000 of 4,000 bytes (sending, attempt 2, about 15 s left)'],
    [{ stalledSeconds: 45 }, '1,000 of 4,000 bytes (sending, attempt 2, no nearer for 45 s)'],
    [{ done: 4_000, secondsLeft: 0 }, '4,000 of 4,000 bytes (installing, attempt 2)'],
  ] as const;
  for (const [change, progress] of rows) {
    const senders = { 1: { copies: [ignored] }, 2: { copies: [{ ...moving, ...change }] } };
    const sentences = healthOf(3, senders).activities.map(({ sentence }) => sentence);
    assert.equal(sentences, [`Node 3 catches up in shard 1: ${progress}.`]);
  }
});

test('a shard that takes no writes is never called available', () => {
  const drops = { replica: { dropsEntries: true } };
  const stuck = { replica: { isStalled: true, isServing: true } };
  const neverElects = { replica: { ...stepsDown.replica, leader: null, isStalled: true } };
  const cases: [Changes, verdict: string, mayFail: number, RegExp][] = [
    [{ 2: drops }, 'degraded', 0, /^Node 2 has not caught up/],
    [{ 2: drops, 3: drops }, 'failed', 0, /^Shard 1 cannot be written/],
    [{ 2: drops, 3: null }, 'failed', 0, /^Shard 1 cannot be written/],
    [{ 2: drops, 3: full }, 'failed', 0, /^Shard 1 cannot be written/],
    [{ 1: stuck }, 'failed', 0, /^Shard 1 cannot be written/],
    [{ 1: { replica: { isStalled: true, isServing: false } } }, 'failed', 0, /read or written/],
    [{ 1: neverElects, 2: neverElects, 3: neverElects }, 'failed', 0, /read or written/],
    [{ 2: stuck }, 'healthy', 1, /^Healthy/],
  ];
  for (const [changes, verdict, mayFail, sentence] of cases) {
    const health = healthOf(3, changes);
    assert.equal([health.verdict, health.mayFail], [verdict, mayFail], JSON.stringify(changes));
    assert.match(health.sentence, sentence);
  }
});

test('a learner with room does not make a shard of full voters writable', () => {
  const { verdict } = healthOf(4, { 2: full, 3: { ...full, ...behind }, 4: learner }, [1, 2, 3]);
  assert.is(verdict, 'failed');
});

test.run();
