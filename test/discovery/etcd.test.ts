/** Nodes that announce themselves in a real etcd, and clients that find them there. */
// real-time: etcd must start, elect itself and answer within deadlines
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf, must } from '../../src/base/index.js';
import {
  Discovery,
  EtcdAnnouncement,
  etcdAddressOf,
  resolverOf,
} from '../../src/discovery/index.js';
import {
  holdProcess,
  nodeBackgroundFiles,
  nodeJsonCalls,
  nodeTimers,
  seededRandom,
  systemNames,
} from '../../src/io/index.js';
import { temporaryFolder } from '../fixtures/temporary-folder.js';

const calls = nodeJsonCalls();
const timers = nodeTimers();
/** Calls to etcd keep no process alive. */
let release: () => void = () => undefined;
test.before(() => {
  release = holdProcess();
});
test.after(() => release());

const deps = { calls, files: nodeBackgroundFiles(), names: systemNames() };

/** Distinct ports: all are taken before the first one is free again. */
async function freePorts(count: number): Promise<number[]> {
  const servers = Array.from({ length: count }, () => createServer().listen(0, '127.0.0.1'));
  await Promise.all(servers.map((server) => once(server, 'listening')));
  const ports = servers.map((server) => (server.address() as AddressInfo).port);
  await Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve))));
  return ports;
}

/** Resolves when etcd serves clients at the port; `stop` resolves when it has ended. */
async function startEtcd(folder: string, port: number, peerPort: number) {
  const [url, peerUrl] = [`http://127.0.0.1:${port}`, `http://127.0.0.1:${peerPort}`];
  const options = {
    'data-dir': folder,
    'listen-client-urls': url,
    'advertise-client-urls': url,
    'listen-peer-urls': peerUrl,
    'initial-advertise-peer-urls': peerUrl,
    'initial-cluster': `default=${peerUrl}`,
  };
  const flags = Object.entries(options).map(([name, value]) => `--${name}=${value}`);
  const etcd = spawn('etcd', flags, { stdio: 'ignore' });
  const ended = once(etcd, 'exit');
  const stop = async (): Promise<void> => {
    etcd.kill();
    await ended;
  };
  const signal = new AbortController().signal;
  for (;;) {
    if (etcd.exitCode !== null) throw new TypeError(`etcd ended with ${etcd.exitCode}`);
    try {
      for await (const _ of calls.post(new URL('/v3/lease/leases', url), {}, signal)) {
        return { stop };
      }
    } catch (error) {
      // Its port opens before it answers.
      assert.is(codeOf(error), 'THEMIS_UNAVAILABLE');
    }
  }
}

/** Resolves with each list of endpoints that a client finds, in order. */
function watchedLists(place: string): {
  next(): Promise<string>;
  stop(): void;
  start: Promise<void>;
} {
  const lists: string[] = [];
  let wake: () => void = () => undefined;
  const discovery = new Discovery({
    resolver: resolverOf([place], deps),
    timers,
    random: seededRandom(1).stream('discovery'),
    found: (endpoints) => {
      lists.push(endpoints.map(({ address, zone }) => `${address}=${zone}`).join());
      wake();
    },
  });
  return {
    start: discovery.start(),
    stop: () => discovery.stop(),
    async next() {
      while (lists.length === 0) {
        await new Promise<void>((resolve) => {
          wake = resolve;
        });
      }
      return must(lists.shift(), 'a list');
    },
  };
}

if (spawnSync('etcd', ['--version']).status === 0) {
  test('a node is listed while it runs, and clients see it come and go', async () => {
    const folder = temporaryFolder();
    const [port = 0, peerPort = 0, closedPort = 0] = await freePorts(3);
    const etcd = await startEtcd(folder, port, peerPort);
    try {
      // Nothing listens on the first host.
      const place = `etcd:127.0.0.1:${closedPort},127.0.0.1:${port}/shop`;
      const address = must(etcdAddressOf(place), 'an address');
      const announce = (node: string, zone: string | null): EtcdAnnouncement =>
        new EtcdAnnouncement(calls, timers, address, { address: node, zone });
      const first = announce('10.0.0.1:7101', 'a');
      assert.ok(await first.isListed());
      const lists = watchedLists(place);
      await lists.start;
      assert.is(await lists.next(), '10.0.0.1:7101=a');
      const second = announce('10.0.0.2:7101', null);
      assert.is(await lists.next(), '10.0.0.1:7101=a,10.0.0.2:7101=null');
      await first.end();
      assert.is(await lists.next(), '10.0.0.2:7101=null');
      lists.stop();
      await second.end();
    } finally {
      await etcd.stop();
      rmSync(folder, { recursive: true });
    }
  });
} else {
  console.log('skip: discovery in etcd: needs etcd');
}

test('a node runs without etcd, and says that it is not listed', async () => {
  const [port] = await freePorts(1);
  const place = must(etcdAddressOf(`etcd:127.0.0.1:${port}/shop`), 'an address');
  const endpoint = { address: '10.0.0.1:7101', zone: null };
  const announcement = new EtcdAnnouncement(calls, timers, place, endpoint);
  assert.not(await announcement.isListed());
  await announcement.end();
});

test.run();
