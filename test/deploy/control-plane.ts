/** A real Kubernetes control plane without kubelets: etcd, API server, controllers, scheduler. */
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { eventually } from './eventually.ts';
import { pathOf } from './files.ts';
import type { Hosts } from './hosts.ts';

const controlHost = 'control';
export const namespacePath = '/api/v1/namespaces/shop';

const storageClass = {
  apiVersion: 'storage.k8s.io/v1',
  kind: 'StorageClass',
  metadata: { name: 'fast' },
  provisioner: 'kubernetes.io/no-provisioner',
  allowVolumeExpansion: true,
};

export class ControlPlane {
  readonly address: string;
  readonly #hosts: Hosts;
  readonly #config: string;

  private constructor(hosts: Hosts) {
    this.address = hosts.add(controlHost);
    this.#hosts = hosts;
    this.#config = `--kubeconfig=${join(hosts.folder, 'kubeconfig')}`;
  }

  static async start(hosts: Hosts): Promise<ControlPlane> {
    const plane = new ControlPlane(hosts);
    const file = (name: string): string => join(hosts.folder, name);
    const start = (program: string, ...flags: string[]) =>
      hosts.start(controlHost, [program, ...flags], program);
    writeCredentials(file);
    start('etcd', `--data-dir=${file('etcd')}`);
    start(
      'kube-apiserver',
      '--etcd-servers=http://127.0.0.1:2379',
      `--advertise-address=${plane.address}`,
      `--cert-dir=${file('server')}`,
      `--token-auth-file=${file('tokens')}`,
      `--service-account-key-file=${file('accounts.key')}`,
      `--service-account-signing-key-file=${file('accounts.key')}`,
      '--authorization-mode=RBAC',
      '--service-account-issuer=https://localhost',
      '--service-cluster-ip-range=10.96.0.0/24',
      '--feature-gates=PodTopologyLabelsAdmission=true',
      // Without kubelets no machine would become ready.
      '--disable-admission-plugins=TaintNodesByCondition',
    );
    await eventually(() => plane.kubectl('get --raw /readyz'));
    const shared = [plane.#config, '--leader-elect=false', '--secure-port=0'];
    const controllers = [
      'statefulset,deployment,replicaset,job,disruption,garbagecollector',
      'serviceaccount,root-ca-cert-publisher,persistentvolume-binder',
    ];
    const ca = `--root-ca-file=${file('server/apiserver.crt')}`;
    start('kube-controller-manager', ...shared, ca, `--controllers=${controllers}`);
    start('kube-scheduler', ...shared);
    // The test's own process is outside of the hosts' network.
    start('kubectl', plane.#config, 'proxy', `--unix-socket=${file('api.socket')}`);
    await eventually(() => plane.call('GET', '/version'));
    plane.apply(storageClass);
    return plane;
  }

  kubectl(words: string, input?: string): string {
    const cache = `--cache-dir=${join(this.#hosts.folder, 'cache')}`;
    return this.#hosts.run(
      controlHost,
      ['kubectl', this.#config, cache, ...words.split(' ')],
      input,
    );
  }

  helm(...words: readonly string[]): Promise<string> {
    return this.#hosts.runAsync(controlHost, ['helm', this.#config, ...words]);
  }

  /** Runs a line of the docs in the root of the repository. */
  shell(line: string): Promise<string> {
    const { folder } = this.#hosts;
    const env = [
      `KUBECONFIG=${join(folder, 'kubeconfig')}`,
      `KUBECACHEDIR=${join(folder, 'cache')}`,
    ];
    return this.#hosts.runAsync(controlHost, ['env', '-C', pathOf(''), ...env, 'sh', '-ec', line]);
  }

  request(
    method: string,
    path: string,
    object?: object,
  ): Promise<{ status: number; text: string }> {
    const socketPath = join(this.#hosts.folder, 'api.socket');
    const body = JSON.stringify(object) ?? '';
    const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
    const headers = { 'content-type': type, 'content-length': Buffer.byteLength(body) };
    return new Promise((resolve, reject) => {
      const sent = request({ socketPath, method, path, headers }, (answer) => {
        text(answer).then((all) => resolve({ status: answer.statusCode ?? 0, text: all }), reject);
      });
      sent.on('error', reject).end(body);
    });
  }

  /** Throws unless the API server answers with success. */
  async call<T>(method: string, path: string, object?: object): Promise<T> {
    const answer = await this.request(method, path, object);
    if (answer.status >= 300) throw new Error(`${method} ${path}: ${answer.text}`);
    return JSON.parse(answer.text) as T;
  }

  apply(...items: readonly object[]): void {
    this.kubectl('apply -f -', JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
  }

  get<T>(what: string): T {
    return JSON.parse(this.kubectl(`get ${what} -o json`)) as T;
  }

  /** Adds a machine, and a volume that any claim may take. */
  addMachine(name: string, zone: string): void {
    const labels = { 'kubernetes.io/hostname': name, 'topology.kubernetes.io/zone': zone };
    const allocatable = { cpu: '4', memory: '8Gi', pods: '10' };
    const spec = {
      storageClassName: 'fast',
      capacity: { storage: '100Gi' },
      accessModes: ['ReadWriteOnce'],
      hostPath: { path: `/volumes/${name}` },
    };
    this.apply(
      { apiVersion: 'v1', kind: 'Node', metadata: { name, labels }, status: { allocatable } },
      { apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name }, spec },
    );
  }
}

function writeCredentials(file: (name: string) => string): void {
  const token = randomUUID();
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  writeFileSync(file('accounts.key'), privateKey.export({ type: 'pkcs1', format: 'pem' }));
  writeFileSync(file('tokens'), `${token},admin,admin,system:masters\n`);
  const cluster = {
    server: 'https://127.0.0.1:6443',
    'certificate-authority': file('server/apiserver.crt'),
    'tls-server-name': 'kubernetes',
  };
  const config = {
    clusters: [{ name: 'test', cluster }],
    users: [{ name: 'test', user: { token } }],
    contexts: [{ name: 'test', context: { cluster: 'test', user: 'test', namespace: 'shop' } }],
    'current-context': 'test',
  };
  writeFileSync(file('kubeconfig'), JSON.stringify(config), { mode: 0o600 });
}
