/** Suite `service`: collections beside SQLite, and the queue beside BullMQ on Redis. */
import fs from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { crc32 } from 'node:zlib';
import { inParallel, messageOf } from '../../src/runtime/base/index.ts';
import { packageFolder } from '../../src/runtime/io/index.ts';
import {
  chosenOf,
  Digest,
  emptyResult,
  inFolder,
  rowsOf,
  runInTurns,
  type Sample,
  Span,
  type SuiteOptions,
  type SuiteResult,
  sampleOf,
  sampleOfTimes,
} from '../harness/index.ts';
import {
  type JobQueue,
  type Order,
  type OrderStore,
  themisOrders,
  themisQueue,
} from './subjects.ts';

export interface ServiceSuiteOptions extends SuiteOptions {
  readonly durationMs: number;
  readonly withPeers: boolean;
  readonly orders: number;
  readonly waitingJobs: number;
}

type Opener<Subject> = (folder: string) => Promise<Subject> | Subject;
type Subjects<Subject> = ReadonlyMap<string, Subject>;

export async function runServiceSuite(options: ServiceSuiteOptions): Promise<SuiteResult> {
  const result = emptyResult();
  for (const workload of chosenOf(['queries', 'jobs'], options.workloads)) {
    if (workload === 'jobs')
      await withSubjects(options, result, themisQueue, 'bullmq', measureJobs);
    else await withSubjects(options, result, themisOrders, 'better-sqlite3-orders', measureQueries);
  }
  return result;
}

function withSubjects<Subject extends Pick<OrderStore, 'close'>>(
  options: ServiceSuiteOptions,
  result: SuiteResult,
  themis: Opener<Subject>,
  peerFile: string,
  measure: (
    options: ServiceSuiteOptions,
    subjects: Subjects<Subject>,
    result: SuiteResult,
  ) => Promise<void>,
): Promise<void> {
  return inFolder(options.folder, async (folder) => {
    const subjects = new Map([['themis', await themis(path.join(folder, 'themis'))]]);
    try {
      if (options.withPeers) {
        const url = pathToFileURL(path.join(packageFolder, 'bench', 'peers', `${peerFile}.mjs`));
        const peer: { name: string; version: string; open: Opener<Subject> } = await import(
          url.href
        );
        subjects.set(peer.name, await peer.open(fs.mkdtempSync(path.join(folder, 'peer-'))));
        result.versions[peer.name] = peer.version;
      }
    } catch (error) {
      result.notes.push(`${peerFile} skipped: ${messageOf(error)}; see bench/README.md`);
    }
    try {
      await measure(options, subjects, result);
    } finally {
      for (const subject of subjects.values()) await subject.close();
    }
  });
}

const ordersPerCustomer = 15;
const statuses = 10;
/** These pages of 20 read each of 150,000 records four times on average. */
const warmUpCallsMax = 30_000;
const scattered = (number: number, bound: number): number =>
  (Math.imul(number + 1, 2654435761) >>> 0) % bound;

async function measureQueries(
  options: ServiceSuiteOptions,
  stores: Subjects<OrderStore>,
  { rows }: SuiteResult,
): Promise<void> {
  const { orders } = options;
  const customer = (number: number) =>
    `customer-${scattered(number, Math.ceil(orders / ordersPerCustomer))}`;
  const status = (number: number) => `status-${number % statuses}`;
  const order = (id: number, placed = id): Order => {
    return {
      id,
      customer: customer(id),
      status: status(placed),
      placed,
      cents: id % 9_000,
      note: 'Please leave the parcel at the door.',
    };
  };
  options.progress(`service: loads ${orders} orders`);
  for (const store of stores.values()) {
    for (let from = 0; from < orders; from += 1_000) {
      await store.saveMany(
        Array.from({ length: Math.min(1_000, orders - from) }, (_, at) => order(from + at)),
      );
    }
  }
  const operations: Record<string, (store: OrderStore, call: number) => unknown> = {
    page: (store, call) => store.page(status(call), scattered(call, orders)),
    latest: (store, call) => store.latest(customer(call)),
    count: (store, call) => store.count(status(call)),
    // Both index entries move.
    save: (store, call) => store.save(order(scattered(call, orders), orders + call)),
  };
  for (const [name, operation] of Object.entries(operations)) {
    options.progress(`service: ${name}`);
    const contestants = [];
    for (const [contestant, store] of stores) {
      const digest = new Digest();
      if (name !== 'save')
        for (let call = 0; call < 20; call++)
          digest.add(call, crc32(JSON.stringify(await operation(store, call))));
      let calls = 0;
      const run = async (count: number): Promise<void> => {
        for (const end = calls + count; calls < end; calls++) await operation(store, calls);
      };
      // SQLite's cache is filled by the load, and that of Themis by reads.
      if (name === 'page' || name === 'latest') await run(Math.min(orders, warmUpCallsMax));
      const hash = digest.hex();
      contestants.push({
        name: contestant,
        run: () => sampleOf({ name, run, hash: () => hash }, options.durationMs),
      });
    }
    const samples = await runInTurns(contestants, { rounds: options.rounds, warmupRounds: 2 });
    rows.push(
      ...rowsOf({
        workload: `queries/${name}`,
        parameters: { keys: orders },
        samples,
        durability: 'sync',
      }),
    );
  }
}

const job = { to: 'ada@example.org', text: 'Your order is on its way.' };

/** The rounds of `work` run as many jobs as those of `add` have added. */
async function measureJobs(
  options: ServiceSuiteOptions,
  queues: Subjects<JobQueue>,
  { rows }: SuiteResult,
): Promise<void> {
  const { waitingJobs } = options;
  options.progress(`service: adds ${waitingJobs} jobs`);
  for (const queue of queues.values()) {
    for (let left = waitingJobs; left > 0; left -= 1_000) {
      await queue.addMany(Array.from({ length: Math.min(1_000, left) }, () => job));
    }
  }
  for (const writers of [1, 32]) {
    const count = Math.ceil(options.durationMs * (writers === 1 ? 1 : 5));
    const operations: Record<string, (queue: JobQueue) => Promise<number>> = {
      add: (queue) =>
        inParallel(count, writers, async () => void (await queue.add(job))).then(() => count),
      work: (queue) => queue.work(count, writers),
    };
    for (const [name, operation] of Object.entries(operations)) {
      options.progress(`service: ${name}, ${writers} at once`);
      const contestants = Array.from(queues, ([contestant, queue]) => ({
        name: contestant,
        run: () => timed(queue, operation),
      }));
      const samples = await runInTurns(contestants, { rounds: options.rounds, warmupRounds: 1 });
      rows.push(
        ...rowsOf({
          workload: `jobs/${name}`,
          parameters: { writers, keys: waitingJobs },
          samples,
          durability: 'sync',
        }),
      );
    }
  }
}

async function timed(
  queue: JobQueue,
  operation: (queue: JobQueue) => Promise<number>,
): Promise<Sample> {
  const span = new Span(queue.servers);
  span.start();
  const operations = await operation(queue);
  const { elapsedMs, cpuMs, otherCores } = span.result();
  const cpuUsPerOperation = (cpuMs * 1000) / operations;
  return sampleOfTimes([(elapsedMs * 1000) / operations], {
    operations,
    elapsedMs,
    cpuUsPerOperation,
    otherCores,
  });
}
