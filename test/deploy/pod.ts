/**
 * Stands in for the kubelet: runs a scheduled pod's command line with its variables, volumes and
 * user, on a host of its own, with a read-only root. Needs bubblewrap.
 */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { must } from '../../src/runtime/base/index.js';
import { type ControlPlane, controlHost } from './control-plane.js';
import type { Hosts } from './hosts.js';

interface Variable {
  readonly name: string;
  readonly value?: string;
  readonly valueFrom?: { readonly fieldRef: { readonly fieldPath: string } };
}

interface Container {
  readonly args: readonly string[];
  readonly env: readonly Variable[];
  readonly ports: readonly { readonly name: string; readonly containerPort: number }[];
  readonly volumeMounts: readonly { name: string; mountPath: string; readOnly?: boolean }[];
  readonly livenessProbe: Probe;
  readonly readinessProbe: Probe;
}

interface Probe {
  readonly httpGet: { readonly path: string; readonly port: string };
}

interface Volume {
  readonly name: string;
  readonly projected?: { defaultMode: number; sources: { secret: { name: string } }[] };
}

interface PodObject {
  readonly metadata: { name: string; namespace: string; labels: Record<string, string> };
  readonly spec: {
    readonly nodeName?: string;
    readonly subdomain: string;
    readonly securityContext: { readonly runAsUser: number; readonly fsGroup: number };
    readonly containers: readonly [Container];
    readonly volumes: readonly Volume[];
  };
}

const checkout = fileURLToPath(new URL('../../..', import.meta.url));

export class Pod {
  readonly #hosts: Hosts;
  readonly #plane: ControlPlane;
  readonly #name: string;
  readonly #address: string;
  #object: PodObject | null = null;
  #process: ChildProcess | null = null;

  constructor(hosts: Hosts, plane: ControlPlane, name: string) {
    this.#hosts = hosts;
    this.#plane = plane;
    this.#name = name;
    this.#address = hosts.add(name);
  }

  get #spec(): PodObject['spec'] {
    return must(this.#object, 'the pod was started').spec;
  }

  get isRunning(): boolean {
    return this.#process?.exitCode === null;
  }

  get log(): string {
    return readFileSync(join(this.#hosts.folder, `${this.#name}.log`), 'utf8');
  }

  /** Throws until the pod is scheduled. */
  start(): void {
    this.#object = this.#plane.get<PodObject>(`pod ${this.#name}`);
    must(this.#spec.nodeName, `${this.#name} is scheduled`);
    for (const volume of this.#spec.volumes) this.#fill(volume);
    const env = this.#variables();
    const expand = (word: string) => word.replace(/\$\((\w+)\)/g, (all, name) => env[name] ?? all);
    const words = this.#command(this.#spec.containers[0].args.map(expand));
    this.#process = this.#hosts.start(this.#name, words, this.#name);
  }

  /** Sends SIGTERM to the container's process, and returns its exit code. */
  async stop(): Promise<unknown> {
    const sandbox = must(this.#process, 'the pod runs');
    const children = readFileSync(`/proc/${sandbox.pid}/task/${sandbox.pid}/children`, 'utf8');
    const first = Number.parseInt(children, 10);
    process.kill(first, 'SIGTERM');
    return (await once(sandbox, 'exit'))[0];
  }

  publishName(): void {
    const { namespace } = must(this.#object, 'the pod was started').metadata;
    const service = `${this.#spec.subdomain}.${namespace}.svc`;
    this.#hosts.publish(this.#address, `${this.#name}.${service}`, service);
  }

  /** Like `kubectl exec <pod> -- themis <words>`. */
  themis(words: string): string {
    return this.#hosts.run(this.#name, this.#command(words.split(' ')));
  }

  /** The HTTP status of a probe. */
  probe(kind: 'livenessProbe' | 'readinessProbe'): number {
    const [container] = this.#spec.containers;
    const { path, port } = container[kind].httpGet;
    const number = container.ports.find(({ name }) => name === port)?.containerPort;
    const program = 'fetch(process.argv[1]).then((answer) => console.log(`${answer.status}`))';
    const url = `http://${this.#address}:${number}${path}`;
    return Number(this.#hosts.run(controlHost, [process.execPath, '-e', program, url]));
  }

  #folderOf(volume: string): string {
    return join(this.#hosts.folder, this.#name, volume);
  }

  #fill({ name, projected }: Volume): void {
    const { fsGroup } = this.#spec.securityContext;
    const folder = this.#folderOf(name);
    mkdirSync(folder, { recursive: true });
    chownSync(folder, this.#spec.securityContext.runAsUser, fsGroup);
    for (const { secret } of projected?.sources ?? []) {
      const { data } = this.#plane.get<{ data: object }>(`secret ${secret.name}`);
      for (const [file, text] of Object.entries(data)) {
        const mode = projected?.defaultMode ?? 0;
        writeFileSync(join(folder, file), Buffer.from(text, 'base64'), { mode });
        chownSync(join(folder, file), 0, fsGroup);
      }
    }
  }

  #variables(): Record<string, string> {
    const { name, labels } = must(this.#object, 'the pod was started').metadata;
    const field = (path = ''): string =>
      path === 'metadata.name' ? name : (labels[/'(.*)'/.exec(path)?.[1] ?? ''] ?? '');
    const pairs = this.#spec.containers[0].env.map((one) => [
      one.name,
      one.value ?? field(one.valueFrom?.fieldRef.fieldPath),
    ]);
    return Object.fromEntries(pairs);
  }

  #command(args: readonly string[]): string[] {
    const { runAsUser, fsGroup } = this.#spec.securityContext;
    const image = ['/usr', '/lib', '/lib64', '/etc', dirname(process.execPath)];
    const mounts = this.#spec.containers[0].volumeMounts.flatMap((mount) => [
      ...['--perms', '755', '--dir', dirname(mount.mountPath)],
      ...[mount.readOnly ? '--ro-bind' : '--bind', this.#folderOf(mount.name), mount.mountPath],
    ]);
    return [
      ...['bwrap', '--clearenv', '--proc', '/proc', '--dev', '/dev'],
      ...image.flatMap((path) => ['--ro-bind-try', path, path]),
      ...['--ro-bind', this.#hosts.namesPath, '/etc/hosts', '--ro-bind', checkout, '/themis'],
      ...[...mounts, '--remount-ro', '/', '--chdir', '/'],
      ...Object.entries(this.#variables()).flatMap((pair) => ['--setenv', ...pair]),
      ...['/usr/bin/setpriv', `--reuid=${runAsUser}`, `--regid=${fsGroup}`, '--clear-groups'],
      ...[process.execPath, '/themis/dist/bundle/admin/cli/main.js', ...args],
    ];
  }
}
