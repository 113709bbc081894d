/**
 * `npm run test:nightly -- kubernetes`: the Helm chart on a real control plane; pods are processes.
 * The tests are the life of one release, so each needs those before it.
 * Needs root, iproute2, bubblewrap, openssl, etcd, helm, kubectl and the Kubernetes servers.
 */
import { execFileSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { messageOf } from '../../src/runtime/base/index.ts';
import { issueAuthority } from '../network/security/certificates.ts';
import { ControlPlane } from './control-plane.ts';
import { eventually } from './eventually.ts';
import { commandsOf, pathOf } from './files.ts';
import { Hosts } from './hosts.ts';
import { certificateKind, issueCertificates } from './issuer.ts';
import { Kubelet, type NodeStop } from './kubelet.ts';
import type { Pod } from './pod.ts';

const chart = pathOf('deploy/helm');
/** The commit of the previous release. */
const released = 'f554c62b8';
const hosts = new Hosts();
const plane = await ControlPlane.start(hosts);
const kubelet = new Kubelet(hosts, plane);
const founders = ['db-0', 'db-1', 'db-2'];
const pod = (at: number): Pod => kubelet.pod(`db-${at}`);
const uids = (): string[] => founders.map((name) => kubelet.pod(name).object.metadata.uid);
const images = (): string[] =>
  founders.map((name) => kubelet.pod(name).object.spec.containers[0].image);

function step(title: string, run: () => Promise<void>): void {
  test(title, async () => {
    console.log(title);
    try {
      await run();
    } catch (error) {
      // The release is in no state for the next test.
      console.log(
        String((error as Error).stack),
        kubelet.errors,
        kubelet.stops,
        plane.kubectl('get pods'),
      );
      for (const one of kubelet.pods())
        console.log(one.object.metadata.name, one.log.slice(-1_000));
      process.exit(1);
    }
  });
}

/** With `--reuse-values`, Helm leaves out the defaults of values that the former chart lacked. */
function upgrade(...words: readonly string[]): Promise<string> {
  return plane.helm('upgrade', 'db', chart, '--reuse-values', ...words);
}

function refusalOf(...words: readonly string[]): Promise<string> {
  return upgrade(...words).then(() => 'accepted', messageOf);
}

function publish(name: string): void {
  hosts.publish(kubelet.addressOf(name), `${name}.db.shop.svc`, 'db.shop.svc');
}

function whenHealthy(nodes: number): Promise<string> {
  return eventually(async () => {
    const status = await pod(0).themis('cluster status');
    assert.match(status, new RegExp(`^Healthy.* ${nodes} nodes.*1 node may fail`), status);
    return status;
  });
}

function whenRolloutSays(last: RegExp): Promise<void> {
  return eventually(() => assert.match(kubelet.pod('db-rollout').log, last));
}

/** The nodes that were stopped since the last call, each while both others were ready. */
function assertStopped(...names: readonly string[]): void {
  const stopOf = (name: string): NodeStop => ({
    name,
    ready: founders.filter((one) => one !== name),
  });
  assert.equal(kubelet.stops.splice(0), names.map(stopOf));
}

/** Runs the lines of a block of deploy/README.md. */
async function follow(section: string, at: number): Promise<void> {
  const lines = commandsOf('deploy/README.md').get(section)?.[at] ?? [];
  assert.ok(lines.length > 0, `${section} has commands`);
  for (const line of lines) {
    const [, name, words = ''] = /^kubectl .*exec (\S+) -c hold -- themis (.*)/.exec(line) ?? [];
    if (name !== undefined) await kubelet.pod(name).themis(words);
    else await plane.shell(line);
  }
}

// Not in a hook: uvu ends with 0 when `before` throws.
const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
plane.apply({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'shop', labels } });
plane.apply(certificateKind);
for (const [at, zone] of [...'aabbc'].entries()) plane.addMachine(`machine-${at}`, `zone-${zone}`);
await eventually(() => plane.kubectl('get certificates'));
const running = kubelet.run();

test.after(async () => {
  kubelet.stop();
  await running;
  hosts.remove();
});

step('the API server takes the chart with every value set', async () => {
  assert.match(await plane.helm('lint', '--strict', chart), '0 chart(s) failed');
  const own = { topologyKey: 'rack', labelSelector: { matchLabels: { app: 'web' } } };
  const terms = [{ matchExpressions: [{ key: 'db', operator: 'Exists' }] }];
  const values = {
    archive: { url: 's3://b/p', credentialsSecret: 's3', keySecret: 'key', restore: 'if-missing' },
    labels: { team: 'shop' },
    priorityClassName: 'databases',
    networkPolicy: { enabled: true, clients: [{ podSelector: own.labelSelector }] },
    certificates: {
      issuer: { name: 'ca' },
      accessConfigMap: 'access',
      caBundle: { configMap: 'cas' },
    },
    storage: { className: 'fast' },
    flags: ['--drain-seconds=30'],
    hold: ['all-2'],
    serviceAccount: { create: true, annotations: { role: 'archiver' } },
    envFrom: [{ configMapRef: { name: 'proxy' } }],
    affinity: {
      nodeAffinity: {
        requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: terms },
      },
      podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [own] },
    },
    nodeSelector: { disk: 'ssd' },
    tolerations: [{ key: 'db', operator: 'Exists' }],
    imagePullSecrets: [{ name: 'pull' }],
  };
  const set = Object.entries(values).map(
    ([key, value]) => `--set-json=${key}=${JSON.stringify(value)}`,
  );
  const objects = await plane.helm('template', 'all', chart, ...set);
  plane.kubectl('create --dry-run=server --validate=strict --warnings-as-errors -f -', objects);
  for (const part of [
    '"rack"',
    '"kubernetes.io/hostname"',
    '"archiver"',
    '"proxy"',
    'serviceAccountName: "all"',
  ]) {
    assert.match(objects, part);
  }
  const manual = await plane.helm('template', 'all', chart, '--set=rollout.automatic=false');
  assert.not.match(manual, /kind: (Role|Deployment)/);
});

step('restricted pods of the released chart bootstrap with names that resolve late', async () => {
  const script = `git archive ${released} deploy/helm | tar -x -C '${hosts.folder}'`;
  execFileSync('sh', ['-c', script], { cwd: pathOf('') });
  const values = '--set=certificates.issuer.name=ca,spread.zones=required,storage.className=fast';
  await plane.helm('install', 'db', join(hosts.folder, 'deploy/helm'), values);
  const cas = issueCertificates(plane) + issueAuthority().certificate;
  plane.apply({
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name: 'cas' },
    data: { all: cas },
  });
  for (const at of founders.keys()) {
    await eventually(async () => assert.is(await pod(at).probe('livenessProbe'), 200));
    assert.is(await pod(at).probe('readinessProbe'), 503);
  }
  for (const name of founders) publish(name);
  const status = await whenHealthy(3);
  for (const zone of 'abc') assert.match(status, `zone-${zone}`);
  await pod(0).themis('put greeting hello');
});

step('while db-0 is down, an upgrade to this chart stops no other node', async () => {
  const [before, ...others] = uids();
  kubelet.fails = ({ metadata }) => metadata.name === 'db-0';
  await eventually(() => assert.match(plane.kubectl('get pod db-0'), '0/1'));
  const notes = await upgrade(
    '--set=certificates.caBundle.configMap=cas,certificates.caBundle.key=all',
    '--set=env[0].name=TEAM,env[0].value=shop,podAnnotations.team=shop',
    '--set=serviceAccount.create=true,volumes[0].name=cas,volumes[0].configMap.name=cas',
    '--set=volumeMounts[0].name=cas,volumeMounts[0].mountPath=/cas',
  );
  assert.match(notes, 'db.shop.svc:7101');
  await eventually(() => assert.is.not(uids()[0], before));
  await whenRolloutSays(/Replacing db-0\.\nWaiting: not ready: db-0\n$/);
  await pod(2).themis('put during upgrade');
  assertStopped();
  assert.equal(uids().slice(1), others);
});

step('when db-0 is back, the other pods are replaced one at a time', async () => {
  kubelet.fails = () => false;
  await upgrade('--wait');
  assertStopped('db-2', 'db-1');
  assert.ok(
    kubelet.pods().every(({ isReady }) => isReady),
    '--wait waits for the rollout',
  );
});

step('pods have the further values, and commands in them need no flags', async () => {
  const { metadata, spec } = pod(1).object;
  assert.equal([metadata.annotations?.['team'], spec.serviceAccountName], ['shop', 'db']);
  const script =
    'cmp /cas/all /certs/node/ca.crt && cmp /cas/all /certs/client/ca.crt && echo $TEAM';
  assert.is(await pod(1).exec('sh', '-c', script), 'shop\n');
  assert.match(await pod(1).themis('get greeting'), 'hello');
  await pod(2).themis('backup /data/backup');
  const { status } = plane.get<Record<string, Record<string, number>>>('pdb db');
  assert.equal([status?.['expectedPods'], status?.['desiredHealthy']], [3, 2]);
});

step('values that cannot work are refused', async () => {
  const refused = {
    'nodes=2': /nodes/,
    'replicas=5': /at least replicas/,
    'archive.url=s3://b': /needs credentials/,
    'serviceAccount.annotations.a=b': /needs serviceAccount.create/,
    'hold={db-3}': /no pod of this release/,
  };
  for (const [value, reason] of Object.entries(refused)) {
    assert.match(
      await plane.helm('template', 'db', chart, '--set', value).catch(messageOf),
      reason,
    );
  }
  assert.match(await refusalOf('--set=storage.size=30Gi'), /--cascade=orphan/);
});

step('an image that starts nowhere reaches no node', async () => {
  const before = uids();
  kubelet.fails = ({ spec }) => spec.containers[0].image === 'missing';
  await upgrade('--set=image=missing');
  await eventually(() =>
    assert.is(kubelet.pod('db-rollout').object.spec.containers[0].image, 'missing'),
  );
  await plane.helm('rollback', 'db', '--wait');
  assert.equal(uids(), before);
});

step('a rollback from an image that fails at db-1 replaces that pod first', async () => {
  const before = images();
  kubelet.fails = ({ metadata, spec }) =>
    metadata.name === 'db-1' && spec.containers[0].image === 'bad';
  await upgrade('--set=image=bad');
  await eventually(() => assert.equal(images(), [before[0], 'bad', 'bad']));
  await whenRolloutSays(/Waiting: not ready: db-1\n$/);
  assertStopped('db-2', 'db-1');
  await plane.helm('rollback', 'db', '--wait');
  assertStopped('db-2');
  assert.equal(images(), before);
  assert.match(await pod(1).themis('get during'), 'upgrade');
});

step('volumes grow as the manual says, and no pod restarts', async () => {
  const before = uids();
  await follow('Grow the volumes', 0);
  assert.match(plane.kubectl('get pvc data-db-2 -o jsonpath={.spec.resources}'), '50Gi');
  await whenRolloutSays(/^(Waiting.*\n)*All pods are current and ready\.\n$/);
  assert.equal(uids(), before);
});

step('a held pod recovers from a lost majority as the manual says', async () => {
  kubelet.fails = ({ metadata }) => ['db-1', 'db-2'].includes(metadata.name);
  for (const at of [1, 2]) {
    await eventually(() => assert.is(pod(at).running, null));
    rmSync(join(pod(at).folderOf('data'), 'node'), { recursive: true });
  }
  await follow('Recover from a lost majority', 0);
  kubelet.fails = () => false;
  for (const at of founders.keys()) await eventually(() => assert.is(pod(at).running, 'hold'));
  await follow('Recover from a lost majority', 1);
  await whenHealthy(3);
  assert.match(await pod(2).themis('get greeting'), 'hello');
});

step('a fourth pod joins, and is not removed while it serves', async () => {
  const before = uids();
  publish('db-3');
  await upgrade('--set=nodes=4', '--wait');
  await whenHealthy(4);
  assert.equal(uids(), before);
  assert.match(await refusalOf('--set=nodes=3'), /db-3 still serves/);
});

test.run();
