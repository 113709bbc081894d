/**
 * Runs the containers of a scheduled pod with their variables, volumes and user, on a host of its
 * own, with a read-only root. Every image is this checkout. Needs bubblewrap.
 */
import type { ChildProcess } from 'node:child_process';
import {
  chownSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { must } from '../../src/runtime/base/index.ts';
import { type ControlPlane, namespacePath } from './control-plane.ts';
import { pathOf } from './files.ts';
import type { Hosts } from './hosts.ts';
import type { Container, FileSource, PodObject, Projection, Volume } from './pod-object.ts';

const entrypoint = [process.execPath, '/themis/dist/bundle/admin/cli/main.js'];

/** Like the chart's threshold, about two seconds: a change of leaders fails a single probe. */
const failedProbesMax = 4;

export interface PodSite {
  readonly hosts: Hosts;
  readonly plane: ControlPlane;
  readonly host: string;
  readonly address: string;
}

export class Pod {
  readonly object: PodObject;
  readonly #site: PodSite;
  #current: { readonly container: Container; readonly sandbox: ChildProcess } | null = null;
  #isReady = false;
  #failedProbes = 0;
  #isStopping = false;

  constructor(site: PodSite, object: PodObject) {
    this.#site = site;
    this.object = object;
  }

  /** The name of the container that runs; null if none does. */
  get running(): string | null {
    const { container, sandbox } = this.#current ?? {};
    return container && sandbox && (sandbox.exitCode ?? sandbox.signalCode) === null
      ? container.name
      : null;
  }

  get exitCode(): number | null {
    return this.#current?.sandbox.exitCode ?? null;
  }

  get isReady(): boolean {
    return this.#isReady && this.running !== null;
  }

  get log(): string {
    const path = join(this.#site.hosts.folder, `${this.#logName}.log`);
    return readFileSync(path, { encoding: 'utf8', flag: 'a+' });
  }

  get #logName(): string {
    return `${this.object.metadata.name}-${this.object.metadata.uid}`;
  }

  get #isFinished(): boolean {
    return this.object.spec.restartPolicy === 'Never' && this.exitCode !== null;
  }

  get status(): object {
    const { containers, initContainers = [] } = this.object.spec;
    const statusOf = ({ name, image }: Container) => {
      const state = this.running === name ? { running: {} } : { waiting: {} };
      return { name, image, imageID: '', ready: this.isReady, restartCount: 0, state };
    };
    if (this.#isFinished) return { phase: this.exitCode === 0 ? 'Succeeded' : 'Failed' };
    return {
      phase: this.#current?.container === containers[0] ? 'Running' : 'Pending',
      podIP: this.#site.address,
      conditions: [{ type: 'Ready', status: this.isReady ? 'True' : 'False' }],
      initContainerStatuses: initContainers.map(statusOf),
      containerStatuses: containers.map(statusOf),
    };
  }

  /** Starts the container that is due, and probes. Throws while a volume lacks its source. */
  async advance(): Promise<void> {
    const { containers, initContainers = [], volumes, restartPolicy } = this.object.spec;
    if (restartPolicy === 'Never' && this.#current !== null) return;
    const [main] = containers;
    const [init = main] = initContainers;
    if (this.running !== main.name) for (const volume of volumes) await this.#fill(volume);
    if (this.running === null) {
      const isInitialized = this.#current?.container === main || this.exitCode === 0;
      this.#start(isInitialized ? main : init);
    }
    const isProbed = this.running === main.name && restartPolicy === 'Always';
    const isPassed = isProbed && (await this.probe('readinessProbe')) === 200;
    this.#failedProbes = isPassed ? 0 : this.#failedProbes + 1;
    this.#isReady = isPassed || (this.#isReady && this.#failedProbes < failedProbesMax);
  }

  /** Sends SIGTERM to the container's process, once. Returns whether this call did. */
  stop(): boolean {
    if (this.#isStopping || this.running === null) return false;
    const { pid } = must(this.#current, 'a container runs').sandbox;
    const first = Number.parseInt(readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8'), 10);
    process.kill(first, 'SIGTERM');
    this.#isStopping = true;
    this.#isReady = false;
    return true;
  }

  kill(): void {
    if (this.running !== null)
      process.kill(-must(this.#current?.sandbox.pid, 'it runs'), 'SIGKILL');
  }

  /** Like `kubectl exec`, in the container that runs. */
  exec(...words: readonly string[]): Promise<string> {
    const { container } = must(this.#current, 'a container runs');
    return this.#site.hosts.runAsync(this.#site.host, this.#sandboxed(container, words));
  }

  themis(words: string): Promise<string> {
    return this.exec(...entrypoint, ...words.split(' '));
  }

  /** The HTTP status of a probe; 0 without an answer. */
  async probe(kind: 'livenessProbe' | 'readinessProbe'): Promise<number> {
    const [container] = this.object.spec.containers;
    const { path, port } = container[kind].httpGet;
    const number = container.ports.find(({ name }) => name === port)?.containerPort;
    const proxy = `${namespacePath}/pods/${this.object.metadata.name}:${number}/proxy${path}`;
    const { status, text } = await this.#site.plane.request('GET', proxy);
    // The API server answers with a Status object if it cannot reach the pod.
    return text.startsWith('{') ? 0 : status;
  }

  folderOf(volumeName: string): string {
    const { metadata, spec } = this.object;
    const claim = spec.volumes.find(({ name }) => name === volumeName)?.persistentVolumeClaim;
    return join(this.#site.hosts.folder, claim?.claimName ?? join(metadata.uid, volumeName));
  }

  #start(container: Container): void {
    const env = this.#variables(container);
    const expand = (word: string) => word.replace(/\$\((\w+)\)/g, (all, name) => env[name] ?? all);
    const words = [...(container.command ?? entrypoint), ...(container.args ?? [])].map(expand);
    const { hosts, host } = this.#site;
    const sandbox = hosts.start(host, this.#sandboxed(container, words), this.#logName);
    this.#current = { container, sandbox };
  }

  async #fill({ name, projected, configMap }: Volume): Promise<void> {
    const { runAsUser, fsGroup } = this.object.spec.securityContext;
    const folder = this.folderOf(name);
    mkdirSync(folder, { recursive: true });
    chownSync(folder, runAsUser, fsGroup);
    const sources = projected?.sources ?? (configMap && [{ configMap }]);
    if (sources === undefined) return;
    const files = (await Promise.all(sources.map((one) => this.#filesOf(one)))).flat();
    const byPath = new Map(files);
    if (byPath.size < files.length) throw new Error(`The sources of ${name} overlap.`);
    for (const path of readdirSync(folder)) if (!byPath.has(path)) rmSync(join(folder, path));
    for (const [path, bytes] of byPath) {
      writeFileSync(join(folder, path), bytes, { mode: projected?.defaultMode ?? 0o644 });
      chownSync(join(folder, path), 0, fsGroup);
    }
  }

  async #filesOf({
    secret,
    configMap,
    serviceAccountToken,
  }: Projection): Promise<[string, Buffer][]> {
    if (secret) return this.#entriesOf('secrets', secret, 'base64');
    if (configMap) return this.#entriesOf('configmaps', configMap, 'utf8');
    if (serviceAccountToken === undefined) return [];
    const path = `${namespacePath}/serviceaccounts/${this.object.spec.serviceAccountName}/token`;
    const { status } = await this.#site.plane.call<{ status: { token: string } }>('POST', path, {});
    return [[serviceAccountToken.path, Buffer.from(status.token)]];
  }

  async #entriesOf(
    kind: string,
    source: FileSource,
    encoding: BufferEncoding,
  ): Promise<[string, Buffer][]> {
    const url = `${namespacePath}/${kind}/${source.name}`;
    const { data = {} } = await this.#site.plane.call<{ data?: Record<string, string> }>(
      'GET',
      url,
    );
    const items = source.items ?? Object.keys(data).map((key) => ({ key, path: key }));
    return items
      .filter(({ key }) => key in data || source.optional !== true)
      .map(({ key, path }) => [path, Buffer.from(must(data[key], `${url} has ${key}`), encoding)]);
  }

  #variables({ env = [] }: Container): Record<string, string> {
    const { name, labels } = this.object.metadata;
    const field = (path = ''): string =>
      path === 'metadata.name' ? name : (labels[/'(.*)'/.exec(path)?.[1] ?? ''] ?? '');
    const pairs = env.map((one) => [
      one.name,
      one.value ?? field(one.valueFrom?.fieldRef.fieldPath),
    ]);
    return {
      PATH: `${dirname(process.execPath)}:/usr/bin`,
      KUBERNETES_SERVICE_HOST: this.#site.plane.address,
      KUBERNETES_SERVICE_PORT: '6443',
      ...Object.fromEntries(pairs),
    };
  }

  #sandboxed(container: Container, words: readonly string[]): string[] {
    const { runAsUser, fsGroup } = this.object.spec.securityContext;
    // node_modules may be a link that leads out of the checkout.
    const modules = realpathSync(pathOf('node_modules'));
    const image = ['/usr', '/lib', '/lib64', '/etc', dirname(process.execPath), modules];
    const bind = (option: string, from: string, to: string): string[] => [
      ...['--perms', '755', '--dir', dirname(to)],
      ...[option, from, to],
    ];
    const mounts = container.volumeMounts.flatMap(({ name, mountPath, readOnly }) => {
      return bind(readOnly ? '--ro-bind' : '--bind', this.folderOf(name), mountPath);
    });
    return [
      ...['bwrap', '--clearenv', '--proc', '/proc', '--dev', '/dev', ...mounts],
      ...image.flatMap((path) => bind('--ro-bind-try', path, path)),
      ...[
        '--ro-bind',
        this.#site.hosts.namesPath,
        '/etc/hosts',
        '--ro-bind',
        pathOf(''),
        '/themis',
      ],
      ...['--remount-ro', '/', '--chdir', '/'],
      ...Object.entries(this.#variables(container)).flatMap((pair) => ['--setenv', ...pair]),
      ...['/usr/bin/setpriv', `--reuid=${runAsUser}`, `--regid=${fsGroup}`, '--clear-groups'],
      ...words,
    ];
  }
}
