/** A listener with few file descriptors: clients leave room for operators and nodes. */
import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { connect } from 'node:net';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  etcdAddressOf,
  readEtcdSecrets,
  resolverOf,
} from '../../../src/network/discovery/index.ts';
import { RpcClient } from '../../../src/network/rpc/index.ts';
import {
  CertificateFolder,
  type CertificateIdentity,
} from '../../../src/network/security/index.ts';
import { codeOf, isThemisError } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { connectionBoundsOf, nodeClock, nodeTimers } from '../../../src/runtime/io/index.ts';
import { client, issueFor, node, TestFolder } from '../security/certificates.ts';
import { checkHealth, echoes, startFixture } from './rpc-fixture.ts';

const timers = nodeTimers();
const timeoutMs = 10_000;
const bounds = { ...connectionBoundsOf(256), rpcClients: 1, rpcOperators: 2, rpc: 4 };

test('connections take at most half of the descriptors', () => {
  const row = (descriptors: number): number[] => {
    const { rpcClients, rpcOperators, rpc, http } = connectionBoundsOf(descriptors);
    assert.ok(rpc + http <= descriptors / 2);
    return [rpcClients, rpcOperators - rpcClients, rpc - rpcOperators, http];
  };
  assert.equal(row(256), [35, 6, 15, 8]);
  assert.equal(row(1_024), [280, 42, 126, 64]);
  assert.equal(row(4_096), [1_200, 180, 540, 128]);
  assert.equal(row(limits.descriptorsAmple), [16_384, 1_024, 3_072, 128]);
  assert.equal(row(Number.POSITIVE_INFINITY), row(limits.descriptorsAmple));
});

test('certificates decide which places a caller may take', async () => {
  const { server, close } = await startFixture({
    bounds,
    certificates: await new TestFolder().open(),
  });
  const clients: RpcClient[] = [];
  const call = async (identity: CertificateIdentity): Promise<string | undefined> => {
    const certificates = await new TestFolder(identity.kind, issueFor(identity)).open();
    const rpc = new RpcClient({ certificates, timers });
    clients.push(rpc);
    const checked = checkHealth(rpc.shared(`127.0.0.1:${server.port}`), timeoutMs);
    return checked.then(() => 'OK', codeOf);
  };
  const [web, admin] = [client('web', 'read'), client('admin', 'admin')];
  const outcomes = [];
  for (const one of [web, web, admin, admin, node(2)]) outcomes.push(await call(one));
  for (const rpc of clients) rpc.close();
  await close();
  assert.equal(outcomes, ['OK', 'THEMIS_UNAVAILABLE', 'OK', 'THEMIS_UNAVAILABLE', 'OK']);
});

test('a full node says why on both carriers, takes a node, and keeps those it has', async () => {
  let refused = 0;
  const { server, channel, close } = await startFixture({ bounds, refused: () => void refused++ });
  const first = await channel();
  const http2 = connectHttp2(`http://127.0.0.1:${server.port}`);
  try {
    await checkHealth(first, timeoutMs);
    const error = await checkHealth(await channel(), timeoutMs).catch((reason: unknown) => reason);
    assert.ok(isThemisError(error, 'THEMIS_UNAVAILABLE') && error.hints.wasSent === false);
    assert.match(String(error), /takes 1 of clients with its limit of 256 open files.*ulimit/);
    const path = '/grpc.health.v1.Health/Check';
    const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc' };
    const [answer] = await once(http2.request(headers).end(), 'response');
    assert.is(answer['grpc-status'], '14');
    assert.is(refused, 2);
    // Connections without a call keep no node out.
    const silent = Array.from({ length: bounds.rpc }, () => connect(server.port, '127.0.0.1'));
    await Promise.race(silent.map((socket) => once(socket, 'close')));
    assert.is(await echoes((await channel()).openSession('2.1.1'))('hello'), 'hello');
    await checkHealth(first, timeoutMs);
    for (const socket of silent) socket.destroy();
  } finally {
    http2.destroy();
    await close();
  }
});

test('a file that cannot be opened for lack of descriptors is not called invalid', async () => {
  const read = () => Promise.reject(Object.assign(new Error('too many'), { code: 'EMFILE' }));
  const deps = { files: { read }, timers, clock: nodeClock() };
  const etcd = etcdAddressOf('etcd:127.0.0.1:1/shop?user=u&passwordFile=/password');
  const calls = [
    CertificateFolder.open({ ...deps, path: '/certs', kind: 'client' }),
    resolverOf(['file:/nodes'], deps as never).resolve(new AbortController().signal),
    readEtcdSecrets(etcd as never, deps.files as never),
  ];
  const codes = await Promise.all(calls.map((call) => call.then(String, codeOf)));
  assert.equal(codes, Array(3).fill('THEMIS_RESOURCES_EXHAUSTED'));
});

test.run();
