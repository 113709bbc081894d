/** themis node and themis config over a played node: phases, signals, settings, wrong words. */
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ThemisError } from '../../../../src/runtime/base/index.ts';
import { keepProcessAlive } from '../../../../src/runtime/io/index.ts';
import { Machine, type Outcome, type RunOptions } from '../in-process.ts';
import { PlayedNode } from './played-node.ts';

const release = keepProcessAlive();
const first = ['node', '--dir', 'd', '--insecure', '--listen', '127.0.0.1:7101'];

function machineWithFolder(): Machine {
  const machine = new Machine();
  machine.files.makeDirectory('/work/d');
  return machine;
}

/** Starts a node; `stop` is the first signal. */
function start(node: PlayedNode, words: string[], options: RunOptions = {}) {
  const controller = new AbortController();
  const machine = machineWithFolder();
  const signal = controller.signal;
  const outcome = machine.run(words, { ...options, signal, startNode: node.start });
  return { outcome, stop: () => controller.abort() };
}

const turn = () => new Promise((resolve) => setImmediate(resolve));

test('a signal drains a node that is ready, stops it, and ends with 0', async () => {
  const node = new PlayedNode();
  const { outcome, stop } = start(node, first);
  while (node.looks === 0) await turn();
  node.becomeReady();
  await turn();
  stop();
  const { exit, out, err } = await outcome;
  assert.equal([exit, err, node.calls], [0, '', ['drain', 'stop']]);
  const time = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ /gm;
  assert.is(out.match(time)?.length, 6, out);
  const lines = out.replace(time, '').trimEnd().split('\n');
  assert.equal(lines.slice(0, 2), [
    'Node in /work/d',
    '  serves  127.0.0.1:7101, without encryption',
  ]);
  const words = lines.slice(2).map((line) => line.split(/[:.]/)[0]);
  assert.equal(words, ['Not ready', 'Ready', 'Draining', 'Drained', 'Stopped']);
});

test('calls that fail at the node are lines of its output', async () => {
  const node = new PlayedNode();
  const { outcome, stop } = start(node, [...first, '--log', 'json']);
  while (node.looks === 0) await turn();
  const failure = {
    method: '/themis.v1.ShardingService/Get',
    peer: 'client shop (10.0.0.1:9)',
    code: 'THEMIS_STATE_CORRUPT',
    message: 'a value is damaged\nand more',
    tookMs: 1,
    traceparent: undefined,
    skipped: 2,
  };
  node.options?.callFailed?.(failure);
  stop();
  const events = (await outcome).out.trimEnd().split('\n');
  const { time: _, ...reported } = events.map((line) => JSON.parse(line))[2];
  assert.equal(reported, {
    event: 'call failed',
    level: 'warn',
    ...JSON.parse(JSON.stringify(failure)),
  });
});

test('a signal drains a node again that was drained before: it may lead', async () => {
  const node = new PlayedNode();
  const { outcome, stop } = start(node, first);
  while (node.looks === 0) await turn();
  node.becomeReady();
  await node.drain();
  stop();
  await outcome;
  assert.equal(node.calls, ['drain', 'drain', 'stop']);
});

test('a signal before a node is ready stops it without a drain', async () => {
  const node = new PlayedNode();
  const { outcome, stop } = start(node, first);
  await turn();
  stop();
  assert.equal([(await outcome).exit, node.calls], [0, ['stop']]);
});

test('a signal while the folder is opened stops the node as soon as it is there', async () => {
  const node = new PlayedNode();
  let open = (): void => undefined;
  const opened = new Promise<void>((resolve) => {
    open = resolve;
  });
  const controller = new AbortController();
  const outcome = machineWithFolder().run(first, {
    signal: controller.signal,
    startNode: async (options) => {
      await opened;
      return node.start(options);
    },
  });
  controller.abort();
  open();
  assert.equal([(await outcome).exit, node.calls], [0, ['stop']]);
});

test('a drain that does not end is cut off', async () => {
  const node = new PlayedNode();
  node.drained = new Promise(() => undefined);
  node.becomeReady();
  const { outcome, stop } = start(node, [...first, '--drain-seconds', '0.01', '--log', 'json']);
  await turn();
  stop();
  const { exit, out } = await outcome;
  assert.equal([exit, node.calls], [0, ['drain', 'stop']]);
  const events = out.trimEnd().split('\n');
  assert.equal(
    events.map((line) => JSON.parse(line).event),
    ['started', 'ready', 'draining', 'drain ended', 'stopped'],
  );
});

test('a node that fails ends the command with its error', async () => {
  const node = new PlayedNode();
  node.becomeReady();
  const { outcome } = start(node, [...first, '--log', 'json']);
  await turn();
  node.fail(new ThemisError('THEMIS_LOG_FAILED', 'the disk is gone'));
  const { exit, err } = await outcome;
  assert.equal([exit, JSON.parse(err).error.code], [1, 'THEMIS_LOG_FAILED']);
  assert.equal(node.calls, ['stop']);
});

/** Runs a node until it is there, and stops it. */
async function runOnce(machine: Machine, words: string[], options: RunOptions = {}) {
  const node = new PlayedNode();
  node.becomeReady();
  const controller = new AbortController();
  const { signal } = controller;
  const outcome = machine.run(words, { ...options, signal, startNode: node.start });
  while (node.looks === 0) await turn();
  await turn();
  controller.abort();
  return { ...(await outcome), options: node.options };
}

test('later starts need --dir alone, and may replace what was chosen', async () => {
  const machine = machineWithFolder();
  await runOnce(machine, [...first, '--zone', 'rack-1', '--http', '0']);
  const again = await runOnce(machine, ['node', '--dir', 'd']);
  const { listen, certificates, zone } = again.options ?? {};
  assert.equal([listen, certificates, zone], ['127.0.0.1:7101', null, 'rack-1']);
  assert.match(again.out, /http:\/\/127\.0\.0\.1:\d+\/livez/);
  const safe = await runOnce(machine, ['node', '--dir', 'd'], { env: { THEMIS_CERTS: 'tls' } });
  assert.is(safe.options?.certificates, '/work/tls');
  assert.is((await runOnce(machine, ['node', '--dir', 'd'])).options?.certificates, '/work/tls');
  const { out } = await machine.run(['config', '--dir', 'd', '--zone', 'rack-2', '-o', 'json']);
  const settings = JSON.parse(out);
  assert.equal(settings.zone, { value: 'rack-2', from: '--zone' });
  assert.equal(settings.certs, { value: '/work/tls', from: '/work/d/settings.json' });
  assert.equal(settings.drainSeconds, { value: 20, from: null });
});

test('leadLast comes from a flag or a variable, and is remembered until it is ended', async () => {
  const machine = machineWithFolder();
  const again = ['node', '--dir', 'd'];
  for (const [words, variable, expected] of [
    [[...first, '--lead-last'], undefined, true],
    [again, undefined, true],
    [again, 'false', undefined],
    [again, undefined, undefined],
    [again, 'true', true],
  ] as const) {
    const env = variable === undefined ? {} : { THEMIS_LEAD_LAST: variable };
    assert.is((await runOnce(machine, [...words], { env })).options?.leadLast, expected);
  }
});

test('segmentBytes is remembered, because a new incarnation begins a new log', async () => {
  const machine = machineWithFolder();
  await runOnce(machine, [...first, '--segment-bytes', '2MiB']);
  for (let start = 0; start < 2; start++) {
    const { options } = await runOnce(machine, ['node', '--dir', 'd']);
    assert.is(options?.engine?.segmentBytes, 2 * 2 ** 20);
  }
});

test('--forget-settings leaves only what is given again', async () => {
  const machine = machineWithFolder();
  await runOnce(machine, [...first, '--zone', 'rack-1', '--archive', 'old']);
  for (const words of [
    [...first, '--forget-settings'],
    ['node', '--dir', 'd'],
  ]) {
    const { listen, zone, engine } = (await runOnce(machine, words)).options ?? {};
    assert.equal([listen, zone, engine?.archive], ['127.0.0.1:7101', 'default', undefined]);
  }
});

test('settings that cannot be read name --forget-settings', async () => {
  const machine = machineWithFolder();
  machine.write('/work/d/settings.json', '');
  const { err } = await machine.run(first);
  assert.match(err.replace(/\s+/g, ' '), 'start with --forget-settings');
  assert.ok((await runOnce(machine, [...first, '--forget-settings'])).options);
});

test('advertise is remembered until listen changes, and announce until emptied', async () => {
  const machine = machineWithFolder();
  const etcd = 'etcd:e1:2379,e2:2379/shop';
  const steps: [flags: string[], expected: (string | undefined)[]][] = [
    [
      ['--listen', 'a:1', '--advertise', 'b:2', '--announce', etcd],
      ['a:1', 'b:2', etcd],
    ],
    [[], ['a:1', 'b:2', etcd]],
    [
      ['--listen', 'a:1', '--announce', ''],
      ['a:1', 'b:2', undefined],
    ],
    [
      ['--listen', 'a:3'],
      ['a:3', undefined, undefined],
    ],
  ];
  for (const [flags, expected] of steps) {
    const { options } = await runOnce(machine, ['node', '--dir', 'd', '--certs', 'tls', ...flags]);
    assert.equal([options?.listen, options?.advertise, options?.announce], expected);
  }
});

test('a new address is remembered though the node never became ready there', async () => {
  const machine = machineWithFolder();
  const neverReady = async (words: string[]): Promise<void> => {
    const [node, stop] = [new PlayedNode(), new AbortController()];
    const outcome = machine.run(words, { signal: stop.signal, startNode: node.start });
    while (node.looks === 0) await turn();
    stop.abort();
    await outcome;
  };
  await neverReady(first);
  assert.is(machine.files.stat('/work/d/settings.json'), null, 'it has joined no cluster');
  await runOnce(machine, [...first, '--zone', 'rack-1']);
  for (const moved of ['127.0.0.1:7102', '']) {
    await neverReady([...first, '--advertise', moved, '--zone', 'typo']);
    const { advertise, zone } = (await runOnce(machine, ['node', '--dir', 'd'])).options ?? {};
    assert.equal([advertise ?? '', zone], [moved, 'rack-1']);
  }
});

test('an empty zone, as Kubernetes passes a missing label, is no zone', async () => {
  const words = ['node', '--dir', 'd', '--insecure', '--listen', '127.0.0.1:1'];
  const { options, err } = await runOnce(machineWithFolder(), words, { env: { THEMIS_ZONE: '' } });
  assert.equal([err, options?.listen, options?.zone], ['', '127.0.0.1:1', undefined]);
});

test('settings come from a file as editors save it, the environment and flags', async () => {
  const machine = machineWithFolder();
  const values = { '//': 'why', dir: 'd', insecure: true, peers: ['a:1', 'b:2'], listen: 'x:1' };
  const text = JSON.stringify(values, null, '\t').replaceAll('\n', '\r\n');
  machine.write('/work/bom.json', `\ufeff${text}`);
  machine.write('/work/wide.json', Buffer.from(`\ufeff${text}`, 'utf16le'));
  for (const file of ['bom.json', 'wide.json']) {
    const env = { THEMIS_CONFIG: `/work/${file}`, THEMIS_LISTEN: 'y:2' };
    const { options, err } = await runOnce(machine, ['node', '--cache-bytes', '8MiB'], { env });
    assert.is(err, '');
    const { directory, listen, peers, engine } = options ?? {};
    assert.equal([directory, listen, peers], ['/work/d', 'y:2', ['a:1', 'b:2']]);
    assert.is(JSON.stringify(engine), `{"cacheBytes":${8 * 1024 ** 2}}`);
  }
});

/** Words and variables that start nothing, the exit code, and a part of the message. */
const wrong: [words: string, env: Record<string, string>, exit: number, message: RegExp][] = [
  ['node', {}, 2, /--dir is needed/],
  ['node --dir d', {}, 2, /--certs is needed/],
  ['node --dir d --insecure --certs c', {}, 2, /exclude each other/],
  ['node --dir d --certs c', { THEMIS_INSECURE: '1' }, 2, /exclude each other/],
  ['node --dir d --insecure --http here', {}, 2, /write a port or host:port/],
  ['node --dir d --insecure --http 70000', {}, 2, /write a port or host:port/],
  ['node --dir d --insecure --peers=', {}, 2, /--peers is empty/],
  ['node --dir d --insecure', { THEMIS_PEERS: '' }, 2, /THEMIS_PEERS is empty/],
  ['node --dir d --insecure extra', {}, 2, /see themis node --help/],
  ['node --dir d --insecure --durability buffered', {}, 2, /unknown option '--durability'/],
  ['node --dir d', { THEMIS_INSECUR: '1' }, 2, /did you mean "THEMIS_INSECURE"/],
  ['config', { THEMIS_SLO: 'bogus=1' }, 2, /is no objective/],
  ['config', { THEMIS_DRAIN_SECONDS: 'soon' }, 2, /THEMIS_DRAIN_SECONDS needs a number/],
  ['config --config absent.json', {}, 2, /absent\.json cannot be read/],
  ['node --dir d --insecure', {}, 1, /runs no nodes/],
];

test('what cannot start says why on one line', async () => {
  for (const [words, env, exit, message] of wrong) {
    const outcome: Outcome = await machineWithFolder().run(words.split(' '), { env });
    assert.is(outcome.exit, exit, `${words}: ${outcome.err}`);
    assert.match(outcome.err, message, words);
    assert.is(outcome.err.trimEnd().split('\n').length, 1, words);
  }
});

test('variables that Kubernetes sets for a service named themis are no settings', async () => {
  const env = {
    THEMIS_SERVICE_HOST: '10.0.0.1',
    THEMIS_SERVICE_PORT_GRPC: '7101',
    THEMIS_PORT: 'tcp://10.0.0.1:7101',
    THEMIS_PORT_7101_TCP: 'tcp://10.0.0.1:7101',
    THEMIS_PORT_7101_TCP_PROTO: 'tcp',
  };
  assert.is((await new Machine().run(['config'], { env })).exit, 0);
});

test('an HTTP port that is taken stops the start before the folder is touched', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  await new Promise((resolve) => server.once('listening', resolve));
  const { port } = server.address() as AddressInfo;
  const node = new PlayedNode();
  const { exit, err } = await start(node, [...first, '--http', String(port)]).outcome;
  assert.equal([exit, node.options], [1, null]);
  assert.match(err, new RegExp(`THEMIS_PORT_UNAVAILABLE: .*127\\.0\\.0\\.1:${port} is in use`));
  await new Promise((resolve) => server.close(resolve));
});

test.after(release);
test('a node whose settings cannot be saved says so, and serves', async () => {
  const [node, machine, controller] = [
    new PlayedNode(),
    machineWithFolder(),
    new AbortController(),
  ];
  machine.files.makeDirectory('/work/d/settings.json');
  const outcome = machine.run(first, { signal: controller.signal, startNode: node.start });
  while (node.looks === 0) await turn();
  node.becomeReady();
  await turn();
  controller.abort();
  const { exit, out } = await outcome;
  assert.equal([exit, node.calls], [0, ['drain', 'stop']]);
  assert.match(out, 'warning: The settings were not saved');
});

test.run();
