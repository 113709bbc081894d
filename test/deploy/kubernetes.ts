/**
 * `npm run test:all -- kubernetes`: the Helm chart on a real control plane; pods are processes.
 * Needs root, iproute2, bubblewrap, openssl, etcd, helm, kubectl and the Kubernetes servers.
 */
import { fileURLToPath } from 'node:url';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { must } from '../../src/runtime/base/index.js';
import { ControlPlane } from './control-plane.js';
import { eventually } from './eventually.js';
import { Hosts } from './hosts.js';
import { certificateKind, issueCertificates } from './issuer.js';
import { Pod } from './pod.js';

const chart = fileURLToPath(new URL('../../../deploy/helm', import.meta.url));
const hosts = new Hosts();
const plane = await ControlPlane.start(hosts);
const pods = [0, 1, 2, 3].map((at) => new Pod(hosts, plane, `db-${at}`));
const founders = pods.slice(0, 3);
const pod = (at: number): Pod => must(pods[at], 'the pod exists');

function upgrade(...values: readonly string[]): string {
  const all = ['certificates.issuer.name=ca', ...values].flatMap((value) => ['--set', value]);
  return plane.helm('upgrade', '--install', 'db', chart, ...all);
}

function whenReady(one: Pod): Promise<void> {
  return eventually(() => assert.is(one.probe('readinessProbe'), 200, one.log));
}

function whenHealthy(nodes: number): Promise<string> {
  return eventually(() => {
    const status = pod(0).themis('cluster status');
    assert.match(status, new RegExp(`^Healthy.* ${nodes} nodes.*1 node may fail`), status);
    return status;
  });
}

// Not in a hook: uvu ends with 0 when `before` throws.
const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
plane.apply({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'shop', labels } });
plane.apply(certificateKind);
for (const [at, zone] of [...'aabbc'].entries()) plane.addMachine(`machine-${at}`, `zone-${zone}`);
await eventually(() => plane.kubectl('get certificates'));

test.after(() => hosts.remove());

test('values that cannot work are refused', () => {
  assert.match(plane.helm('lint', '--strict', chart), '0 chart(s) failed');
  const refused = { 'nodes=2': /nodes/, 'replicas=5': /replicas/, 'archive.url=s3://b': /needs/ };
  for (const [value, reason] of Object.entries(refused))
    assert.throws(() => upgrade(value), reason);
});

test('the API server takes the chart with every value set', () => {
  const values = [
    'archive={"url":"s3://b/p","credentialsSecret":"s3","keySecret":"key"}',
    'certificates={"issuer":{"name":"ca","kind":"ClusterIssuer"},"accessConfigMap":"access"}',
    'storage={"className":"fast"},spread={"machines":false},flags=["--drain-seconds=30"]',
    'nodeSelector={"disk":"ssd"},tolerations=[{"key":"db","operator":"Exists"}]',
    'imagePullSecrets=[{"name":"pull"}]',
  ];
  const objects = plane.helm('template', 'all', chart, '--set-json', values.join());
  plane.kubectl('create --dry-run=server --validate=strict --warnings-as-errors -f -', objects);
});

test('restricted pods in three zones found a cluster with names that resolve late', async () => {
  assert.match(upgrade('spread.zones=required'), 'db.shop.svc:7101');
  issueCertificates(plane);
  for (const one of founders) await eventually(() => one.start());
  for (const one of founders) {
    await eventually(() => assert.is(one.probe('livenessProbe'), 200, one.log));
    assert.is(one.probe('readinessProbe'), 503);
  }
  for (const one of founders) one.publishName();
  for (const one of founders) await whenReady(one);
  const status = await whenHealthy(3);
  for (const zone of 'abc') assert.match(status, `zone-${zone}`);
});

test('commands in a pod need no flags', () => {
  pod(0).themis('put greeting hello');
  assert.match(pod(1).themis('get greeting'), 'hello');
  pod(2).themis('backup /data/backup');
});

test('the disruption budget covers the pods', () => {
  const { status, spec } = plane.get<Record<string, Record<string, number>>>('pdb db');
  assert.equal([status?.['expectedPods'], spec?.['maxUnavailable']], [3, 1]);
});

test('a rolling restart by readiness leaves the store in service', async () => {
  for (const [at, one] of founders.entries()) {
    assert.is(await one.stop(), 0);
    pod((at + 1) % 3).themis(`put round ${at}`);
    one.start();
    await whenReady(one);
  }
  assert.match(pod(0).themis('get round'), '2');
});

test('a fourth pod joins', async () => {
  upgrade('spread.zones=required', 'nodes=4');
  await eventually(() => pod(3).start());
  pod(3).publishName();
  await whenReady(pod(3));
  await whenHealthy(4);
  assert.ok(pods.every((one) => one.isRunning));
});

test.run();
