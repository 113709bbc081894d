/** Nodes that announce themselves in a real etcd, and clients that find them there. */
// real-time: etcd is a real process

import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createSecureContext } from 'node:tls';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { EtcdGateway } from '../../../src/network/discovery/etcd-gateway.ts';
import {
  Discovery,
  EtcdAnnouncement,
  etcdAddressOf,
  resolverOf,
} from '../../../src/network/discovery/index.ts';
import { codeOf, must } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import {
  keepProcessAlive,
  nodeBackgroundFiles,
  nodeJsonCalls,
  nodeTimers,
  pause,
  seededRandom,
  systemNames,
  type Timers,
} from '../../../src/runtime/io/index.ts';
import { freePorts } from '../../../src/tools/chaos/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { testIf } from '../../runner/skip.ts';
import { authority, issueAuthority, issueFor, node } from '../security/certificates.ts';

const calls = nodeJsonCalls();
const timers = nodeTimers();
/** Calls to etcd keep no process alive. */
let release: () => void = () => undefined;
test.before(() => {
  release = keepProcessAlive();
});
test.after(() => release());

const deps = { calls, files: nodeBackgroundFiles(), names: systemNames(), timers };

/** It is trusted without its root. */
const issuing = issueAuthority({ name: 'Issuing CA' }, authority);
/** With users, etcd's gateway refuses a certificate that has a common name. */
const issued = issueFor(node(1), { name: '' }, issuing);
const secrets = { ca: issuing.certificate, cert: issued.certificate, key: issued.key };

/** Sends one request with the certificate, and returns the first value of the answer. */
async function ask(port: number, path: string, body: object): Promise<unknown> {
  const access = {
    secureContext: createSecureContext({ ...secrets, allowPartialTrustChain: true }),
  };
  const url = new URL(`https://127.0.0.1:${port}/v3/${path}`);
  for await (const value of calls.post(url, body, new AbortController().signal, access))
    return value;
  return null;
}

/** The user `themis` may use the keys below /shop. */
async function addUsers(port: number): Promise<void> {
  const perm = { permType: 'READWRITE', key: btoa('/shop/'), range_end: btoa('/shop0') };
  for (const name of ['root', 'themis']) {
    await ask(port, 'auth/user/add', { name, password: 'right' });
    await ask(port, 'auth/role/add', { name });
    await ask(port, 'auth/user/grant', { user: name, role: name });
  }
  await ask(port, 'auth/role/grant', { name: 'themis', perm });
}

/** Resolves when etcd serves clients with certificates; `stop` resolves when it has ended. */
async function startEtcd(folder: string, port: number, peerPort: number) {
  const [url, peerUrl] = [`https://127.0.0.1:${port}`, `http://127.0.0.1:${peerPort}`];
  const options = {
    'data-dir': join(folder, 'data'),
    'trusted-ca-file': join(folder, 'ca'),
    'cert-file': join(folder, 'cert'),
    'key-file': join(folder, 'key'),
    'client-cert-auth': true,
    'bcrypt-cost': 4,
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
  for (;;) {
    if (etcd.exitCode !== null) throw new TypeError(`etcd ended with ${etcd.exitCode}`);
    try {
      await ask(port, 'lease/leases', {});
      return { stop };
    } catch (error) {
      // Its port opens before it answers.
      assert.is(codeOf(error), 'THEMIS_UNAVAILABLE');
      await pause(timers, 20);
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

const testEtcd = testIf(spawnSync('etcd', ['--version']).status === 0, 'etcd');

testEtcd('with users and certificates, clients see nodes come and go', async () => {
  const folder = temporaryFolder();
  const [port = 0, peerPort = 0, closedPort = 0] = await freePorts(3);
  for (const [name, text] of Object.entries({ ...secrets, right: 'right\n', wrong: 'wrong' })) {
    writeFileSync(join(folder, name), text);
  }
  const etcd = await startEtcd(folder, port, peerPort);
  try {
    await addUsers(port);
    // Nothing listens on the first host.
    const hosts = `etcds:127.0.0.1:${closedPort},127.0.0.1:${port}`;
    const tls = `ca=${folder}/ca&cert=${folder}/cert&key=${folder}/key`;
    const login = `user=themis&passwordFile=${folder}`;
    const place = `${hosts}/shop?${tls}&${login}/right`;
    assert.equal(await resolverOf([place], deps).resolve(new AbortController().signal), []);
    await ask(port, 'auth/enable', {});
    const refused: readonly (readonly [string, RegExp])[] = [
      [`/shop?${tls}&${login}/wrong`, /^THEMIS_CONFIG_INVALID .*invalid user ID or password/],
      [`/bank?${tls}&${login}/right`, /^THEMIS_CONFIG_INVALID .*permission denied/],
      [`/shop?${tls}`, /^THEMIS_CONFIG_INVALID .*permission denied/],
      [`/shop?ca=${folder}/ca&${login}/right`, /^THEMIS_UNAVAILABLE No member of etcd answers/],
      [`/shop?${login}/right`, /^THEMIS_UNAVAILABLE .*certificate/],
    ];
    for (const [rest, expected] of refused) {
      const lookup = resolverOf([hosts + rest], deps).resolve(new AbortController().signal);
      assert.match(
        await lookup.then(String, (error) => `${error.code} ${error.message}`),
        expected,
      );
    }
    const address = must(etcdAddressOf(place), 'an address');
    let renew = (): void => undefined;
    const renewals: Timers = Object.assign(Object.create(timers), {
      after: timers.after.bind(timers),
      every: (delayMs: number, task: () => void) => {
        renew = task;
        return timers.every(delayMs, task);
      },
    });
    const announce = (node: string, zone: string | null): EtcdAnnouncement =>
      new EtcdAnnouncement({ ...deps, timers: renewals }, address, { address: node, zone });
    const first = announce('10.0.0.1:7101', 'a');
    // More than a page of other keys comes before those of the nodes.
    const gateway = new EtcdGateway(deps, address);
    const call = (path: string, body: object) =>
      gateway.call(path, body, new AbortController().signal);
    const puts = Array.from({ length: limits.endpointsMax + 1 }, (_, at) => {
      return { request_put: { key: btoa(`/shop/0/10.0.0.9:${at + 1}`) } };
    });
    await call('/v3/kv/txn', { success: puts });
    const resolver = resolverOf([place], deps);
    while ((await resolver.resolve(new AbortController().signal)).length === 0) {
      assert.is(first.failure, null);
    }
    const lists = watchedLists(place);
    await lists.start;
    assert.is(await lists.next(), '10.0.0.1:7101=a');
    const second = announce('10.0.0.2:7101', null);
    assert.is(await lists.next(), '10.0.0.1:7101=a,10.0.0.2:7101=null');
    await call('/v3/kv/deleterange', { key: btoa('/shop/10.0.0.2:7101') });
    assert.is(await lists.next(), '10.0.0.1:7101=a');
    renew();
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

test.run();
