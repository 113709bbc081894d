/** Every suite runs from its entry with tiny inputs and no peers. */
// real-time: node processes must elect leaders before their clients' deadlines
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { renderReport, runBench } from '../../bench/main.js';
import { temporaryFolder } from '../fixtures/temporary-folder.js';

const dir = temporaryFolder();
const tiny = { dir, quick: true, rounds: 1, seconds: 0.03, peers: ['none'] };

test('wal runs the log of Themis, in each way to sync', async () => {
  for (const sync of ['direct', 'fdatasync'] as const) {
    const report = await runBench({ ...tiny, suite: 'wal', writers: [8], sync });
    assert.equal(
      report.rows.map((row) => row.contestant),
      ['themis log'],
    );
    for (const row of report.rows) assert.ok(row.result.operations > 0);
  }
});

test('kv runs Themis in processes of its own', async () => {
  const lines: string[] = [];
  const report = await runBench({
    ...tiny,
    suite: 'kv',
    workload: ['fillsync', 'getsync'],
    writers: [16],
    keys: 500,
    progress: (line) => lines.push(line),
  });
  assert.equal(
    report.rows.map((row) => [row.workload, row.contestant]),
    [
      ['fillsync', 'themis'],
      ['getsync', 'themis'],
    ],
  );
  for (const row of report.rows) {
    assert.ok(row.result.operations > 0);
    assert.match(row.durability, 'sync');
  }
  assert.ok(lines.length >= 2);
});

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
  const workloads = ['create', 'reopen', 'processes', 'keep'];
  assert.equal(
    report.rows.map((row) => [row.workload, row.contestant]),
    workloads.flatMap((name) => [
      [name, 'themis'],
      [name, 'classic-level'],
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
  assert.match(table, /^Themis reaches \d of \d targets|^There was nothing/m);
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
  assert.equal(
    report.verdicts.map(({ check }) => check),
    ['transfers, 4 in flight, against our puts'],
  );
});

test('cluster kills a leader, wants certificates, and runs YCSB', async () => {
  const report = await runBench({
    ...tiny,
    suite: 'cluster',
    workload: ['kill', 'secure', 'ycsb-e'],
    seconds: 0.5,
    keys: 200,
  });
  assert.equal(
    report.rows.map((row) => [row.workload, row.contestant]),
    [
      ['secure', 'themis client'],
      ['secure', 'handshakes'],
      ['kill', 'themis client'],
      ...(report.notes.some((note) => note.includes('etcd-server')) ? [] : [['kill', 'etcd']]),
      ...['three nodes', 'one node', 'embedded'].map((name) => ['ycsb-e', name]),
    ],
  );
  for (const { contestant, result } of report.rows) assert.ok(result.operations > 0, contestant);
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

test('micro runs every entry of the registry', async () => {
  const report = await runBench({ ...tiny, suite: 'micro', seconds: 0.005 });
  assert.ok(report.rows.some((row) => row.workload.startsWith('harness/')));
  assert.ok(report.rows.some((row) => row.workload === 'crc32c'));
  for (const row of report.rows) assert.ok(row.result.perSecond > 0, row.workload);
});

test('micro runs only what is asked for', async () => {
  const workload = ['histogram'];
  const report = await runBench({ ...tiny, suite: 'micro', seconds: 0.005, workload });
  assert.equal(
    report.rows.map((row) => row.workload),
    ['harness/histogram.record'],
  );
});

test('check gives a verdict on every part of the machine', async () => {
  const report = await runBench({ ...tiny, suite: 'check' });
  const checks = report.verdicts.map((verdict) => verdict.check);
  assert.equal(checks, [
    ...['machine', 'file system', 'checksum kernel', 'memory copy', 'thread wake-up'],
    ...['sync (fdatasync)', 'sync (dsync)', 'sync (direct)', 'libuv pool'],
  ]);
  assert.match(renderReport(report), 'libuv pool');
});

test('a comparison with an earlier report is part of the report', async () => {
  const options = { ...tiny, suite: 'micro', seconds: 0.005, workload: ['random'] } as const;
  const file = path.join(dir, 'before.json');
  fs.writeFileSync(file, JSON.stringify(await runBench(options)));
  const report = await runBench({ ...options, compare: file });
  assert.is(report.changes.length, 1);
  assert.match(renderReport(report), 'verdict');
  fs.rmSync(file);
});

test('nothing is left in the folder', () => {
  assert.equal(fs.readdirSync(dir), []);
});

test.run();
