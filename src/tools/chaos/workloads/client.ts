/** A client process of a run: it follows orders, makes calls, and writes each record at once. */

import { open, type Themis } from '../../../api/database/index.ts';
import {
  appender,
  type FileSystem,
  machineMs,
  pause,
  seededRandom,
  type Timers,
} from '../../../runtime/io/index.ts';
import {
  type AimName,
  allAims,
  allWorkloads,
  placeIn,
  type WorkloadSettings,
} from './all-workloads.ts';
import { KeyRecorder } from './key-recorder.ts';
import { watchLists } from './lists-and-bank.ts';
import { connectOfRelease } from './release-client.ts';
import { registerCounterSaga } from './sagas.ts';
import {
  type CallTiming,
  outcomeOfCall,
  type RecordSource,
  type WorkloadContext,
  type WorkloadWorker,
} from './workload.ts';
import type { WorkloadName } from './workload-names.ts';

export interface ClientJob extends WorkloadSettings {
  readonly endpoints: string | readonly string[];
  readonly certificates: string | null;
  /** See `connectOfRelease`. */
  readonly clientRelease?: string | undefined;
  /** A folder to open with `shared`, in place of the endpoints. */
  readonly sharedFolder?: string;
  readonly workloads: readonly WorkloadName[];
  readonly seed: number;
  readonly seat: number;
  /** Counts the client processes of the run. */
  readonly life: number;
  /** Gets a line of JSON for each record. */
  readonly file: string;
  /** The position of the watch, after a restart. */
  readonly since: string | null;
}

/**
 * `aim`: makes those calls in a worker of that number, until `cease`; replies when they are ready.
 * `probe`: writes to every shard; replies with the same number when the writes succeed.
 */
export type ClientOrder =
  'work' | 'rest' | `aim ${AimName} ${number}` | 'cease' | `probe ${number}`;
export type ClientReply = 'connected' | 'working' | 'resting' | 'aiming' | `probed ${number}`;

export interface ChaosClientDeps {
  readonly fileSystem: FileSystem;
  readonly timers: Timers;
  readonly orders: AsyncIterable<string>;
  readonly reply: (reply: ClientReply) => void;
}

/** Must be even, and at least the worker count of every workload. */
const workersOfLife = 2;
/** Keys are hashed to shards; this many keys reach every shard. */
const probeKeys = 32;
const probeRetryMs = 100;
const yieldMsMax = 1_000;

/** Runs until its stream of orders ends. Rejects if the watch fails. */
export async function runChaosClient(job: ClientJob, deps: ChaosClientDeps): Promise<void> {
  const { endpoints, certificates, sharedFolder, workloads } = job;
  const options = certificates === null ? { insecure: true } : { certificates };
  const connect = await connectOfRelease(job.clientRelease);
  const db = await (sharedFolder === undefined
    ? connect<string, string>(endpoints, options)
    : open<string, string>(sharedFolder, { shared: true }));
  try {
    const client = new ChaosClient(job, deps, db);
    if (workloads.includes('sagas')) registerCounterSaga(client.place);
    const watch =
      workloads.includes('watch') && job.seat === 0
        ? await watchLists(client.place, job.since, (commit) => client.record('watch', commit))
        : null;
    deps.reply('connected');
    await Promise.race([client.obey(), ...(watch === null ? [] : [watch.ended])]);
  } finally {
    await db.close();
  }
}

class ChaosClient {
  readonly place: WorkloadContext;
  readonly #job: ClientJob;
  readonly #deps: ChaosClientDeps;
  readonly #append: (bytes: Buffer) => void;
  #isWorking = false;
  /** The worker of the aimed calls that are to go on. */
  #aimWorker: number | null = null;

  constructor(job: ClientJob, deps: ChaosClientDeps, db: Themis) {
    this.#job = job;
    this.#deps = deps;
    const history = new KeyRecorder(`${job.life}`, (event) => this.record('keys', event));
    this.place = placeIn(db, job, history);
    this.#append = appender(deps.fileSystem.open(job.file, { access: 'read-write' }));
  }

  record(source: RecordSource, entry: unknown): void {
    this.#append(Buffer.from(`${JSON.stringify([source, entry])}\n`));
  }

  async obey(): Promise<void> {
    const { orders, reply } = this.#deps;
    const loops = this.#job.workloads.flatMap((name) =>
      Array.from({ length: allWorkloads[name].workers }, (_, at) => this.#loopOf(name, at)),
    );
    const running: Promise<unknown>[] = [];
    for await (const order of orders) {
      const [verb, ...words] = order.split(' ');
      if (verb === 'work') {
        this.#isWorking = true;
        running.push(...loops.map((loop) => loop()));
        reply('working');
      } else if (verb === 'aim') {
        running.push(this.#aim(words[0] as AimName, Number(words[1])));
      } else if (verb === 'cease') {
        this.#aimWorker = null;
      } else if (verb === 'probe') {
        running.push(this.#probe(Number(words[0])));
      } else {
        this.#stop();
        await Promise.all(running.splice(0));
        reply('resting');
      }
    }
    this.#stop();
  }

  #stop(): void {
    this.#isWorking = false;
    this.#aimWorker = null;
  }

  #aim(name: AimName, number: number): Promise<void> {
    const { workload, calls } = allAims[name];
    const isOver = (): boolean => this.#aimWorker !== number;
    this.#aimWorker = number;
    return calls(this.#workerOf(workload, number), {
      ready: () => (isOver() ? undefined : this.#deps.reply('aiming')),
      isOver,
    });
  }

  async #probe(number: number): Promise<void> {
    const put = (_: unknown, at: number) =>
      this.place.keys.put(`probe/${this.#job.seat}/${at}`, '');
    do {
      const puts = await Promise.allSettled(Array.from({ length: probeKeys }, put));
      const isWritten = puts.every(({ status }) => status === 'fulfilled');
      if (isWritten) return this.#deps.reply(`probed ${number}`);
      await pause(this.#deps.timers, probeRetryMs);
    } while (this.#isWorking);
  }

  #loopOf(name: WorkloadName, at: number): () => Promise<void> {
    const workload = allWorkloads[name];
    const worker = this.#workerOf(name, this.#job.life * workersOfLife + at);
    const step = workload.open(worker);
    return async () => {
      while (this.#isWorking) {
        const startMs = machineMs();
        await step();
        // On a busy machine other workloads back off; `writes` measures gaps, so it keeps its pace.
        const yieldMs = name === 'writes' ? 0 : Math.min(yieldMsMax, machineMs() - startMs);
        await worker.sleep(worker.random.below(workload.pauseMsMax) + yieldMs);
      }
    };
  }

  #workerOf(workload: WorkloadName, number: number): WorkloadWorker<unknown> {
    const { seed, seat } = this.#job;
    return {
      ...this.place,
      number,
      seat,
      random: seededRandom(seed).stream(`${workload} ${number}`),
      timers: this.#deps.timers,
      sleep: (ms) => pause(this.#deps.timers, ms),
      record: (entry) => this.record(workload, entry),
      finished: (startMs, fault) => {
        const outcome = outcomeOfCall(fault);
        const timing: CallTiming = { workload, seat, startMs, endMs: machineMs(), outcome };
        this.record(
          'calls',
          fault === null || outcome === 'answered' ? timing : { ...timing, fault },
        );
      },
    };
  }
}
