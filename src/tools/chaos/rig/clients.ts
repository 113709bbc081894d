/** The client processes of a run, and their records, kept in files that survive a kill. */

import { must } from '../../../runtime/base/index.ts';
import { readWhole, withFile, within } from '../../../runtime/io/index.ts';
import { type AimName, allAims } from '../workloads/all-workloads.ts';
import type { ClientJob, ClientOrder, ClientReply } from '../workloads/client.ts';
import { KeyRecorder } from '../workloads/key-recorder.ts';
import type { RecordSource } from '../workloads/workload.ts';
import type { ChildProgram } from './child-program.ts';
import type { Site } from './site.ts';

export const clientHosts: readonly string[] = ['client-1', 'client-2', 'client-3'];

/** Above the numbers of the workloads' own workers. */
const firstAimWorker = 100_000;

export type SharedJob = Omit<ClientJob, 'seat' | 'life' | 'file' | 'since'>;

interface ClientLife {
  readonly child: ChildProgram;
  /** Called with the next reply of that kind. */
  readonly listeners: Map<string, () => void>;
}

export class Clients {
  /** Adds the operator's writes to the history of the keys. */
  readonly operatorHistory = new KeyRecorder('operator', (event) => this.#add('keys', event));
  readonly #site: Site;
  readonly #job: SharedJob;
  readonly #lives = new Map<string, ClientLife>();
  /** Bytes that have been read of each file. */
  readonly #files = new Map<string, number>();
  readonly #records = new Map<RecordSource, unknown[]>();
  #probes = 0;
  /** By workload, whose aimed calls get consecutive workers. */
  readonly #nextAimWorkers = new Map<RecordSource, number>();

  constructor(site: Site, job: SharedJob) {
    this.#site = site;
    this.#job = job;
  }

  async startAll(): Promise<void> {
    await Promise.all(clientHosts.map((host) => this.start(host)));
  }

  /** Resolves when the client has connected. It starts making calls on the order `work`. */
  async start(host: string): Promise<void> {
    const life = this.#files.size;
    const file = this.#site.path(`history-${life}-${host}.jsonl`);
    const since = this.records<{ position: string }>('watch').at(-1)?.position ?? null;
    const job: ClientJob = { ...this.#job, seat: clientHosts.indexOf(host), life, file, since };
    this.#site.deps.fileSystem.open(file, { access: 'read-write', create: true }).close();
    this.#files.set(file, 0);
    const listeners = new Map<string, () => void>();
    const words = ['chaos-client', JSON.stringify(job)];
    const child = this.#site.start(words, (line) => listeners.get(line)?.(), { host });
    this.#lives.set(host, { child, listeners });
    void child.closed.then((end) => {
      if (this.#lives.get(host)?.child !== child) return;
      this.#site.crashes.push(`${host} exited by itself (${end}): ${child.errors.trim()}`);
    });
    await this.#reply(host, 'connected');
  }

  async work(hosts: readonly string[] = clientHosts): Promise<void> {
    await Promise.all(hosts.map((host) => this.#order(host, 'work', 'working')));
  }

  /** Resolves when all calls have ended. Clients keep their watches, and still take over sagas. */
  async rest(hosts: readonly string[] = clientHosts): Promise<void> {
    const running = hosts.filter((host) => this.#lives.get(host)?.child.isRunning);
    await Promise.all(running.map((host) => this.#order(host, 'rest', 'resting')));
  }

  /** Ends the calls of the run. The workload `scans` makes its last ones while the store is idle. */
  async finish(): Promise<void> {
    await this.rest();
    const host = clientHosts.find((one) => this.#lives.get(one)?.child.isRunning);
    if (host === undefined || !this.#job.workloads.includes('scans')) return;
    await this.aim(host, 'lone-scans').finally(() => this.cease(host));
  }

  /** Resolves as soon as the client's calls are ready for the fault. They go on until `cease`. */
  aim(host: string, name: AimName): Promise<void> {
    const { workload } = allAims[name];
    const worker = this.#nextAimWorkers.get(workload) ?? firstAimWorker;
    this.#nextAimWorkers.set(workload, worker + 1);
    return this.#order(host, `aim ${name} ${worker}`, 'aiming');
  }

  cease(host: string): void {
    this.#lives.get(host)?.child.tell('cease' satisfies ClientOrder);
  }

  /** Waits up to `ms` for calls and sagas to end, even after Ctrl-C. */
  async dismiss(ms: number): Promise<void> {
    const rests = [...this.#lives.values()].map(({ child, listeners }) => {
      child.tell('rest' satisfies ClientOrder);
      const resting = new Promise<void>((resolve) => listeners.set('resting', resolve));
      return Promise.race([resting, child.closed]);
    });
    await within(this.#site.deps.timers, ms, Promise.all(rests));
  }

  signal(host: string, signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#lives.get(host)?.child.signal(signal);
  }

  async kill(host: string): Promise<void> {
    const child = this.#lives.get(host)?.child;
    this.#lives.delete(host);
    child?.signal('SIGKILL');
    await child?.closed;
  }

  /** All records so far; each client's records are in order. */
  records<T>(source: RecordSource): readonly T[] {
    for (const [path, offset] of this.#files) this.#readOn(path, offset);
    return (this.#records.get(source) ?? []) as T[];
  }

  #add(source: RecordSource, record: unknown): void {
    this.#records.getOrInsert(source, []).push(record);
  }

  /** Resolves when one of the clients has written to every shard since this call. */
  writesGoOn(): Promise<void> {
    const number = ++this.#probes;
    const written = new Promise<void>((resolve) => {
      for (const { child, listeners } of this.#lives.values()) {
        listeners.set(`probed ${number}`, resolve);
        child.tell(`probe ${number}` satisfies ClientOrder);
      }
    });
    return this.#site.within('writes go on', written);
  }

  #life(host: string): ClientLife {
    return must(this.#lives.get(host), `${host} runs`);
  }

  #order(host: string, order: ClientOrder, reply: ClientReply): Promise<void> {
    this.#life(host).child.tell(order);
    return this.#reply(host, reply);
  }

  #reply(host: string, reply: ClientReply): Promise<void> {
    const replied = new Promise<void>((resolve) => this.#life(host).listeners.set(reply, resolve));
    return this.#site.within(`${host} is ${reply}`, replied);
  }

  /** Leaves an incomplete last line for the next time. */
  #readOn(path: string, offset: number): void {
    withFile(this.#site.deps.fileSystem, path, { access: 'read' }, (file) => {
      const bytes = Buffer.allocUnsafe(file.size() - offset);
      const read = bytes.subarray(0, readWhole(file, bytes, bytes.length, offset));
      const length = read.lastIndexOf('\n') + 1;
      this.#files.set(path, offset + length);
      for (const line of read.toString('utf8', 0, length).split('\n').slice(0, -1)) {
        const [source, record] = JSON.parse(line) as [RecordSource, unknown];
        this.#add(source, record);
      }
    });
  }
}
