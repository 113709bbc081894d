/** The thread of the logs from its beginning to its end, on real files. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf, KiB } from '../../../src/base/index.js';
import { nodeTimers } from '../../../src/io/index.js';
import { SharedThread, workerUrls } from '../../../src/pool/index.js';
import type { LogReport } from '../../../src/store/backend/log-service.js';
import type { LogThreadArgument } from '../../../src/store/backend/log-thread-start.js';
import { defineMetrics } from '../../../src/store/backend/metric-catalog.js';
import { MetricsArena } from '../../../src/telemetry/index.js';
import { Log, LogThreadDriver, logControlWords } from '../../../src/wal/index.js';
import { temporaryFolder } from '../../fixtures/temporary-folder.js';
import { commandOf } from '../../state/commands.js';

const identity = {
  clusterId: new Uint8Array(16).fill(1),
  nodeId: new Uint8Array(16).fill(2),
};

function argumentFor(directory: string) {
  const arena = new MetricsArena();
  defineMetrics(arena);
  const argument: LogThreadArgument = {
    start: {
      directory,
      identity,
      syncMode: 'dsync',
      segmentBytes: 64 * KiB,
      acceptLoss: false,
      appliedIndex: 0,
    },
    kernel: 'portable',
    memory: new Uint8Array(new SharedArrayBuffer(64 * KiB)),
    control: new Int32Array(new SharedArrayBuffer(logControlWords * 4)),
    metrics: arena.layout(),
  };
  return { argument, arena };
}

const logThread = new SharedThread(
  { name: 'log', url: workerUrls.log, wordsCount: logControlWords },
  nodeTimers(),
);

async function startedIn(directory: string) {
  const { argument, arena } = argumentFor(directory);
  const user = logThread.use();
  const part = user.part();
  const prepare = () => Promise.resolve(null);
  const driver = new LogThreadDriver(part, argument.control, prepare, user.words);
  const log = new Log(argument.memory, argument.control, driver);
  const report = await user.open(part, () => driver.request<LogReport>('open', argument));
  return { report, arena, log, control: argument.control };
}

type Started = Awaited<ReturnType<typeof startedIn>>;

/** Appends a record; resolves when it is durable, and rejects when the log fails. */
function put({ log, report }: Started, index: number): Promise<number> {
  const command = commandOf([{ key: Buffer.from('k'), value: Buffer.from('v') }]);
  const durable = new Promise<number>((resolve, reject) => {
    log.listener = { durable: (_stream, last) => resolve(last), failed: reject };
  });
  log.memory.set(command, log.reserve(command.length));
  log.append(0, index, report.ballot, command.length);
  return durable;
}

test('the thread recovers, makes durable what is appended, counts it, and ends', async () => {
  const directory = temporaryFolder();
  const started = await startedIn(directory);
  const { report, log, arena } = started;
  assert.equal([report.ballot, report.lastIndex, report.mode], [1, 0, 'dsync']);
  assert.is(await put(started, 1), 1);
  await log.close();
  assert.is(arena.read('themis_log_batch_records').series[0]?.value, 1);
  const again = await startedIn(directory);
  const { ballot, lastIndex, backlog } = again.report;
  assert.equal([ballot, lastIndex, backlog?.size], [2, 1, 1]);
  await again.log.close();
});

test('one thread serves several logs, and one that fails leaves the others alone', async () => {
  const folders = [1, 2, 3].map(() => temporaryFolder());
  const logs: Started[] = [];
  for (const folder of folders) logs.push(await startedIn(folder));
  const [first, second, third] = logs as [Started, Started, Started];
  for (let index = 1; index <= 50; index++) {
    const durable = logs.map((log) => put(log, index));
    assert.equal(await Promise.all(durable), [index, index, index]);
  }
  // An index that does not follow: the writer refuses it, which ends that log.
  assert.is(codeOf(await put(second, 99).catch((error: unknown) => error)), 'THEMIS_LOG_FAILED');
  assert.is(await second.log.status().catch(codeOf), 'THEMIS_CLOSED');
  assert.equal(await Promise.all([put(first, 51), put(third, 51)]), [51, 51]);
  await first.log.close();
  assert.is(await put(third, 52), 52);
  await third.log.close();
  await second.log.close();
  const again = await startedIn(folders[1] as string);
  assert.is(again.report.lastIndex, 50);
  await again.log.close();
});

test('a start that fails tells why, with its code', async () => {
  const directory = temporaryFolder();
  mkdirSync(`${directory}/log`);
  writeFileSync(`${directory}/log/0000000000000001.wal`, '');
  const error = await startedIn(directory).catch(codeOf);
  assert.is(error, 'THEMIS_INCARNATION_STALE');
});

test.run();
