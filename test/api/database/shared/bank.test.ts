/** Tellers share a folder, while its owners are killed or leave. No call may fail. */
// real-time: owners are processes and threads that it kills
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Waiters } from '../../../../src/runtime/base/index.ts';
import { open } from '../../../fixtures/shipped.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import type { PrimaryOrder, TellerJob, TellerReport } from './teller.ts';

const program = new URL('teller.ts', import.meta.url);
const takeovers = Number(process.argv[2] ?? 3);

type Owner = Extract<TellerReport, { kind: 'owns' }>;

interface Tellers {
  start(job: TellerJob): void;
  stop(name: string): void;
  kill(owner: Owner): void;
  close(): Promise<unknown>;
}

function processes(report: (one: TellerReport) => void): Tellers {
  const primary = fork(program).on('message', report);
  const order = (one: PrimaryOrder) => void primary.send(one);
  return {
    start: (start) => order({ start }),
    stop: (stop) => order({ stop }),
    kill: ({ pid }) => process.kill(pid, 'SIGKILL'),
    close: () => Promise.all([once(primary, 'exit'), primary.disconnect()]),
  };
}

function threads(report: (one: TellerReport) => void): Tellers {
  const workers = new Map<string, Worker>();
  return {
    start: (job) => {
      const worker = new Worker(program, { workerData: job }).on('message', report);
      worker.on('error', console.error);
      worker.on('exit', (code) => report({ kind: 'ended', name: job.name, code }));
      workers.set(job.name, worker);
    },
    stop: (name) => workers.get(name)?.postMessage('stop'),
    kill: ({ name }) => void workers.get(name)?.terminate(),
    close: () => Promise.all([...workers.values()].map((worker) => worker.terminate())),
  };
}

/** Returns the acknowledged keys. */
async function run(folder: string, tellersFor: typeof threads): Promise<string[]> {
  const [written, owners, failed] = [[] as string[], [] as Owner[], [] as string[]];
  /** The running tellers, with their transfers since the last takeover. */
  const running = new Map<string, number>();
  const killed = new Set<string>();
  const changes = new Waiters();
  const tellers = tellersFor((report) => {
    const { name } = report;
    if (report.kind === 'owns') owners.push(report);
    else if (report.kind === 'written') {
      written.push(report.key);
      const count = running.get(name);
      if (count !== undefined && report.key.startsWith('transfer')) running.set(name, count + 1);
    } else if (running.delete(name) && report.code !== 0 && !killed.has(name)) failed.push(name);
    changes.wake();
  });
  const until = async (holds: () => boolean): Promise<void> => {
    while (failed.length === 0 && !holds()) await changes.wait();
    assert.equal(failed, []);
  };
  const start = (name: string): void => {
    running.set(name, 0);
    tellers.start({ folder, name });
  };
  try {
    for (const name of ['a', 'b', 'c']) start(name);
    for (let round = 0; ; round++) {
      await until(() => owners.length > round);
      for (const name of running.keys()) running.set(name, 0);
      await until(() => Math.min(...running.values()) >= 2);
      if (round === takeovers) break;
      const owner = owners[round] as Owner;
      const [isKilled, beganMs] = [round % 3 !== 2, performance.now()];
      if (isKilled) killed.add(owner.name);
      if (isKilled) tellers.kill(owner);
      else tellers.stop(owner.name);
      await until(() => owners.length > round + 1 && !running.has(owner.name));
      const before = written.length;
      await until(() => written.length > before);
      const gapMs = Math.round(performance.now() - beganMs);
      if (process.argv[2] !== undefined) console.log(isKilled ? 'kill' : 'close', gapMs, 'ms');
      start(`${round}`);
    }
    for (const name of running.keys()) tellers.stop(name);
    await until(() => running.size === 0);
    return written;
  } finally {
    await tellers.close();
  }
}

for (const tellers of [threads, processes]) {
  test(`${tellers.name}: every acknowledged write is in the log once`, async () => {
    // The tellers also race to create it.
    const folder = join(temporaryFolder(), 'bank');
    const written = await run(folder, tellers);
    const db = await open<string, number>(folder, { valueEncoding: 'json' });
    try {
      await db.put('end', 0);
      const logged: string[] = [];
      for await (const { changes } of db.watch({ since: 0 })) {
        if (changes[0]?.key === 'end') break;
        logged.push(
          ...changes.map(({ key }) => key).filter((key) => /^(put|transfer)\//.test(key)),
        );
      }
      const unique = new Set(logged);
      const lost = written.filter((key) => !unique.has(key));
      assert.equal({ lost, repeated: logged.length - unique.size }, { lost: [], repeated: 0 });
      assert.is(await db.get('transfers'), await db.count({ prefix: 'transfer/' }));
    } finally {
      await db.close();
    }
  });
}

test.run();
