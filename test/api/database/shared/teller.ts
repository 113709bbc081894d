/**
 * Transfers money in a shared folder until it is told to stop: as a worker thread, or as the
 * workers of node:cluster below a primary that passes their messages on. Any failed call ends it.
 */
import cluster from 'node:cluster';
import { isMainThread, parentPort, workerData } from 'node:worker_threads';

export interface TellerJob {
  readonly folder: string;
  readonly name: string;
}

export type TellerReport =
  /** `key` was acknowledged. */
  | { readonly kind: 'written'; readonly name: string; readonly key: string }
  | { readonly kind: 'owns'; readonly name: string; readonly pid: number }
  | { readonly kind: 'ended'; readonly name: string; readonly code: number | null };

export type PrimaryOrder = { readonly start: TellerJob } | { readonly stop: string };

const accounts = ['a', 'b', 'c', 'd'].map((name) => `account/${name}`);

async function work({ folder, name }: TellerJob, report: (one: TellerReport) => void) {
  let isStopped = false;
  (parentPort ?? process).once('message', () => {
    isStopped = true;
  });
  const { open } = await import('../../../fixtures/shipped.ts');
  // Only the owner registers metrics.
  let isOwner = false;
  const registerMetric = (): void => {
    if (!isOwner) report({ kind: 'owns', name, pid: process.pid });
    isOwner = true;
  };
  const registry = { registerMetric, getSingleMetric() {}, removeSingleMetric() {} };
  const db = await open<string, number>(folder, { shared: true, valueEncoding: 'json', registry });
  const transfer = (key: string, at: number) => {
    return db.transaction(async (tx) => {
      await tx.update(accounts[at % 4] as string, (balance = 0) => balance - at);
      await tx.update(accounts[(at + 1) % 4] as string, (balance = 0) => balance + at);
      await tx.update('transfers', (count = 0) => count + 1);
      await tx.put(key, at);
    });
  };
  const put = (key: string, at: number) => db.put(key, at);
  const loops = [transfer, put, put, put].map(async (write, loop) => {
    for (let at = 0; !isStopped; at++) {
      const key = `${write.name}/${name}/${loop}/${at}`;
      await write(key, at);
      report({ kind: 'written', name, key });
      const sum = (await db.getMany(accounts)).reduce((all = 0, one = 0) => all + one, 0);
      if (sum !== 0) throw new RangeError(`The accounts have ${sum}.`);
    }
  });
  const watch = db.watch({ gte: 'transfers', lte: 'transfers' });
  const follow = async (): Promise<void> => {
    let last: number | undefined;
    for await (const { changes } of watch) {
      const count = changes[0]?.value ?? 0;
      if (count !== (last ?? count - 1) + 1) throw new RangeError(`${count} follows ${last}.`);
      last = count;
    }
  };
  await Promise.all([follow(), Promise.all(loops).then(() => watch.close())]);
  await db.close();
}

if (!isMainThread) {
  await work(workerData, (report) => parentPort?.postMessage(report));
} else if (cluster.isWorker) {
  await work(JSON.parse(process.env['JOB'] ?? ''), (report) => process.send?.(report));
  cluster.worker?.disconnect();
} else {
  const stops = new Map<string, () => void>();
  process.on('message', (order: PrimaryOrder) => {
    if ('stop' in order) return stops.get(order.stop)?.();
    const { name } = order.start;
    const worker = cluster.fork({ JOB: JSON.stringify(order.start) });
    stops.set(name, () => worker.send('stop'));
    worker.on('message', (report) => process.send?.(report));
    worker.on('exit', (code) => process.send?.({ kind: 'ended', name, code }));
  });
  // Workers exit with their primary.
  process.on('disconnect', () => process.exit());
}
