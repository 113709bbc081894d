/** `npm run test:nightly -- bench`: the benchmark suites that take long even with tiny inputs. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { runErasureSuite } from '../../bench/erasure/index.ts';
import { renderReport, runBench } from '../../bench/main.ts';
import { directoryRecords } from '../../bench/recovery/cluster-run.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';

const dir = temporaryFolder();
const tiny = { dir, quick: true, rounds: 1, seconds: 0.03, peers: ['none'] };

test('consensus runs one voter, three replicas, and three with one dead or slow', async () => {
  const report = await runBench({ ...tiny, suite: 'consensus', writers: [8] });
  assert.equal(
    report.rows.map((row) => [row.workload, row.contestant]),
    [
      ['put', 'three replicas'],
      ['put', 'one dead'],
      ['put', 'one slow'],
      ['put', 'one voter'],
      ['durability', 'sync'],
      ['durability', 'buffered'],
    ],
  );
  for (const row of report.rows) assert.ok(row.result.operations > 0, row.contestant);
  const checks = report.verdicts.map(({ check }) => check);
  assert.ok(checks.some((check) => check.startsWith('one slow: p99')));
  assert.ok(checks.some((check) => check.includes('20 idle groups')));
});

test('cost opens stores of Themis and of classic-level, and judges what they take', async () => {
  const report = await runBench({ ...tiny, suite: 'cost' });
  const workloads = ['create', 'reopen', 'processes', 'keep', 'short program', 'themis get'];
  assert.equal(
    report.rows.map((row) => [row.workload, row.contestant]),
    [...workloads, 'themis --version'].flatMap((name) => [
      [name, 'themis'],
      [name, workloads.includes(name) ? 'classic-level' : 'empty Node.js'],
    ]),
  );
  const disk = report.verdicts.find(({ check }) => check === 'disk for one record');
  assert.is(disk?.grade, 'PASS');
});

test('rpc loads a server, alone and beside the library’s', async () => {
  const report = await runBench({ ...tiny, suite: 'rpc' });
  const measured = report.rows.map((row) => [row.workload, row.contestant]);
  // Machines without h2load measure sessions alone, and say so.
  const unary = report.notes.some((note) => note.includes('h2load'))
    ? []
    : [
        ['unary', 'themis'],
        ['unary', 'grpc-js'],
      ];
  assert.equal(measured, [...unary, ['session', 'themis']]);
});

test('cluster moves money between shards, and scans beside writers', async () => {
  const workload = ['transfer', 'mixed'];
  const report = await runBench({
    ...tiny,
    suite: 'cluster',
    workload,
    writers: [4],
    seconds: 0.3,
  });
  assert.equal(
    report.rows.map((row) => [row.workload, row.contestant]),
    [
      ['transfer', 'themis client'],
      ['transfer', 'themis puts'],
      ['mixed', 'themis client'],
      ['scanners', 'themis client'],
    ],
  );
});

test('cluster loads three nodes, and one beside a store of the client', async () => {
  const report = await runBench({
    ...tiny,
    suite: 'cluster',
    workload: ['put', 'one'],
    seconds: 1,
  });
  const isThere = (name: string): boolean => !report.notes.some((note) => note.includes(name));
  const contestants = [
    'themis client',
    ...(isThere('h2load') ? ['themis'] : []),
    ...(isThere('h2load') && isThere('etcd-server') ? ['etcd'] : []),
  ];
  const puts = contestants.map((name) => ['put', name]);
  assert.equal(
    report.rows.map((row) => [row.workload, row.contestant]),
    [...puts, ['one', 'one node'], ['one', 'embedded']],
  );
  for (const { contestant, result } of report.rows) assert.ok(result.operations > 0, contestant);
  const table = renderReport(report).split('\n\n').slice(1).join('\n');
  for (const line of table.split('\n')) assert.ok(line.length <= 80, line);
});

test('cluster kills a leader, wants certificates, restores, and runs YCSB', async () => {
  const report = await runBench({
    ...tiny,
    suite: 'cluster',
    workload: ['kill', 'secure', 'secure-one', 'steady', 'memory', 'idle', 'restore', 'ycsb-e'],
    seconds: 0.5,
    keys: 200,
  });
  assert.equal(
    report.rows.map((row) => [row.workload, row.contestant]),
    [
      ['secure', 'themis client'],
      ['secure', 'handshakes'],
      ...['themis client', 'handshakes', 'resumed', 'connect'].map((name) => ['secure-one', name]),
      ['steady', 'themis client'],
      ...('etcd3' in report.versions ? [['steady', 'etcd']] : []),
      ['memory', 'one node'],
      ['idle', 'three nodes'],
      ['kill', 'themis client'],
      ...(report.notes.some((note) => note.includes('etcd-server')) ? [] : [['kill', 'etcd']]),
      ['restore', 'restore'],
      ['restore', 'batches'],
      ...['three nodes', 'one node', 'embedded'].map((name) => ['ycsb-e', name]),
    ],
  );
  for (const { contestant, result } of report.rows) assert.ok(result.operations > 0, contestant);
});

test('cluster offers rising rates, and makes lone calls', async () => {
  const workload = ['rates', 'lone'];
  const { rows } = await runBench({ ...tiny, suite: 'cluster', workload, seconds: 0.3 });
  const calls = ['get', 'put', 'absent', 'increment', 'transfer', 'scan'];
  assert.equal(
    rows.map((row) => row.workload),
    ['rates', 'rates', ...calls.flatMap((call) => [`first/${call}`, `lone/${call}`])],
  );
});

test('recovery restarts on a log and on a cluster, in processes', async () => {
  const report = await runBench({ ...tiny, suite: 'recovery', keys: 300 });
  assert.equal(
    report.rows.map((row) => [row.workload, row.contestant, row.result.operations]),
    [
      ['log', 'killed', 300],
      ['log', 'state lost', 300],
      ['cluster', 'killed', 300],
      ['cluster', 'state lost', 300],
      ['metadata', 'killed', directoryRecords],
      ['transactions', 'killed', 30],
    ],
  );
  const lost = report.notes.filter((note) => note.includes('state lost'));
  assert.is(lost.length, 2);
  assert.match(lost[0] ?? '', /300 records of the log .* 300 not applied/);
});

test('blob runs values on devices and plain files, in processes of their own', async () => {
  const report = await runBench({
    ...tiny,
    suite: 'blob',
    peers: ['all'],
    workload: ['put-small', 'get-degraded'],
  });
  assert.equal(
    report.rows.map((row) => [row.workload, row.contestant]),
    [
      ['put-small', 'themis blobs'],
      ['put-small', 'plain files'],
      ['get-degraded', 'themis blobs'],
      ['get-degraded', 'plain files'],
    ],
  );
  for (const row of report.rows) assert.ok(row.result.operations > 0, row.workload);
});

test('erasure: every operation gives rows for the kernels, and ratios', async () => {
  const lines: string[] = [];
  const { rows, notes } = await runErasureSuite({
    ...{ folder: dir, rounds: 1, sampleMs: 0.1, coldMiB: 16, workloads: [], withPeers: false },
    progress: (line) => lines.push(line),
  });
  if (/^erasure skipped: /.test(notes[0] ?? '')) return;
  const operations = [
    ...['encode', 'decode', 'verify', 'checksums', 'tiers', 'threads'],
    ...['packages', 'wasm', 'coders', 'addon', 'calls', 'workers'],
  ];
  assert.equal(
    lines,
    operations.map((operation) => `erasure: ${operation}`),
  );
  for (const operation of operations) {
    const own = rows.filter((row) => row.workload.startsWith(operation));
    assert.ok(
      own.some((row) => row.contestant.startsWith('themis')),
      operation,
    );
    for (const row of own) assert.ok(row.result.perSecond > 0, operation);
  }
  assert.ok(notes.some((note) => note.includes('geometric mean')));
});

test.run();
