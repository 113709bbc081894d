/** A real Kubernetes control plane without kubelets: etcd, API server, controllers, scheduler. */
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { eventually } from './eventually.js';
import type { Hosts } from './hosts.js';

export const controlHost = 'control';

export class ControlPlane {
  readonly #hosts: Hosts;
  readonly #config: string;

  private constructor(hosts: Hosts) {
    this.#hosts = hosts;
    this.#config = `--kubeconfig=${join(hosts.folder, 'kubeconfig')}`;
  }

  static async start(hosts: Hosts): Promise<ControlPlane> {
    const plane = new ControlPlane(hosts);
    const address = hosts.add(controlHost);
    const file = (name: string): string => join(hosts.folder, name);
    const start = (program: string, ...flags: string[]) =>
      hosts.start(controlHost, [program, ...flags], program);
    writeCredentials(file);
    start('etcd', `--data-dir=${file('etcd')}`);
    start(
      'kube-apiserver',
      '--etcd-servers=http://127.0.0.1:2379',
      `--advertise-address=${address}`,
      `--cert-dir=${file('server')}`,
      `--token-auth-file=${file('tokens')}`,
      `--service-account-key-file=${file('accounts.key')}`,
      `--service-account-signing-key-file=${file('accounts.key')}`,
      '--service-account-issuer=https://localhost',
      '--service-cluster-ip-range=10.96.0.0/24',
      '--feature-gates=PodTopologyLabelsAdmission=true',
      // Without kubelets no machine would become ready.
      '--disable-admission-plugins=TaintNodesByCondition',
    );
    await eventually(() => plane.kubectl('get --raw /readyz'));
    const shared = [plane.#config, '--leader-elect=false', '--secure-port=0'];
    const controllers = 'statefulset,serviceaccount,persistentvolume-binder,disruption';
    start('kube-controller-manager', ...shared, `--controllers=${controllers}`);
    start('kube-scheduler', ...shared);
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

  helm(...words: readonly string[]): string {
    return this.#hosts.run(controlHost, ['helm', this.#config, ...words]);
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
      capacity: { storage: '20Gi' },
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
