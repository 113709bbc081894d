/** Writers against an archive of limited speed, in virtual time. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Deferred, GiB, KiB, MiB, must } from '../../../../src/runtime/base/index.ts';
import { limits } from '../../../../src/runtime/config/index.ts';
import { Backpressure } from '../../../../src/store/backup/archive/backpressure.ts';
import { CutQueue } from '../../../../src/store/backup/archive/cut-queue.ts';
import { OwnProgress } from '../../../../src/store/backup/archive/writer-progress.ts';
import { ManualClock, memoryTimers } from '../../../doubles/index.ts';
import { codeFrom } from './archived.ts';

const stepMs = 50;

async function settle(): Promise<void> {
  for (let turn = 0; turn < 8; turn++) await null;
}

/** Takes a cut each second, and ships the cuts in order. Rates are in MiB a second. */
class ModelArchive {
  readonly clock = new ManualClock();
  readonly nodes: Backpressure[];
  capacity: number;
  holds = 0;
  readonly #progress = new OwnProgress(this.clock);
  readonly #cuts: { atMs: number; bytes: number }[] = [];
  readonly #waiting = new Set<Backpressure>();
  #shippedBytes = 0;

  constructor(capacity: number, nodes = 1, logBytes = GiB) {
    this.capacity = capacity;
    const keepAlive = () => {
      this.holds++;
      return () => void this.holds--;
    };
    const runtime = { clock: this.clock, timers: memoryTimers(this.clock), keepAlive };
    this.nodes = Array.from({ length: nodes }, () => new Backpressure(runtime, logBytes));
  }

  get first(): Backpressure {
    return must(this.nodes[0], 'it has a node');
  }

  get #admittedBytes(): number {
    return this.nodes.reduce((sum, { throttle }) => sum + throttle.admittedBytes, 0);
  }

  /** At each node, one writer awaits each of its writes. */
  async run(seconds: number, offered: number, writeBytes: number) {
    const before = this.#admittedBytes;
    const writes = (offered * MiB * stepMs) / 1_000 / writeBytes / this.nodes.length;
    const worst = { lagMs: 0, backlogBytes: 0 };
    for (let ms = stepMs; ms <= seconds * 1_000; ms += stepMs) {
      for (const node of this.nodes) void this.#write(node, writes, writeBytes);
      this.clock.advance(stepMs);
      await settle();
      this.#ship();
      worst.lagMs = Math.max(worst.lagMs, this.clock.monotonicMs() - this.#progress.shippedMs);
      worst.backlogBytes = Math.max(worst.backlogBytes, this.#admittedBytes - this.#shippedBytes);
      if (ms % 1_000 > 0) continue;
      this.#cuts.push({ atMs: this.clock.monotonicMs(), bytes: this.#admittedBytes });
      for (const node of this.nodes) node.update(this.#progress.sample(this.#shippedBytes, 0));
    }
    return { ...worst, rate: (this.#admittedBytes - before) / MiB / seconds };
  }

  async #write(node: Backpressure, count: number, bytes: number): Promise<void> {
    if (this.#waiting.has(node)) return;
    this.#waiting.add(node);
    for (let at = 0; at < count; at++) {
      const admitted = node.throttle.admit(bytes);
      if (admitted !== null) await admitted;
    }
    this.#waiting.delete(node);
  }

  #ship(): void {
    const most = this.#shippedBytes + (this.capacity * MiB * stepMs) / 1_000;
    this.#shippedBytes = Math.min(most, this.#cuts.at(-1)?.bytes ?? this.#shippedBytes);
    while ((this.#cuts[0]?.bytes ?? Infinity) <= this.#shippedBytes) {
      this.#progress.shippedMs = must(this.#cuts.shift(), 'it is queued').atMs;
    }
  }
}

const overloads = [
  { capacity: 10, offered: 20, writeBytes: MiB, nodes: 1 },
  { capacity: 2, offered: 20, writeBytes: MiB, nodes: 1 },
  { capacity: 30, offered: 60, writeBytes: MiB, nodes: 3 },
  { capacity: 2, offered: 5, writeBytes: KiB, nodes: 1 },
  { capacity: 50, offered: 200, writeBytes: MiB, nodes: 1 },
];

for (const row of overloads) {
  test(`writers settle at the rate of the archive: ${JSON.stringify(row)}`, async () => {
    const archive = new ModelArchive(row.capacity, row.nodes);
    const start = await archive.run(120, row.offered, row.writeBytes);
    assert.ok(start.backlogBytes < GiB / 2, 'the log keeps the first burst');
    const { lagMs, rate } = await archive.run(200, row.offered, row.writeBytes);
    assert.ok(lagMs < 10_000, `${lagMs} ms`);
    assert.ok(rate > 0.85 * row.capacity, `${rate} MiB/s`);
    await archive.run(30, 0, row.writeBytes);
    assert.equal([archive.first.throttle.bytesPerMs, archive.holds], [Infinity, 0]);
  });
}

test('an archive that keeps up delays no write', async () => {
  const archive = new ModelArchive(110);
  await archive.run(60, 100, MiB);
  assert.is(archive.first.throttle.delayedWrites, 0);
});

test('a short log bounds the backlog before the lag does', async () => {
  const logBytes = 48 * MiB;
  const { backlogBytes } = await new ModelArchive(10, 1, logBytes).run(120, 20, MiB);
  assert.ok(backlogBytes < logBytes, `${backlogBytes} bytes`);
});

test('writers pass an archive that hangs, and go on while it catches up', async () => {
  const archive = new ModelArchive(10);
  await archive.run(30, 20, MiB);
  archive.capacity = 0;
  await archive.run(limits.archiveStallMs / 1_000 + 2, 20, MiB);
  assert.is((await archive.run(20, 20, MiB)).rate, 20);
  archive.capacity = 10;
  await archive.run(10, 20, MiB);
  const { rate } = await archive.run(30, 20, MiB);
  assert.ok(rate > 4 && rate < 6, `${rate} MiB/s`);
  await archive.run(90, 20, MiB);
  assert.ok((await archive.run(30, 20, MiB)).lagMs < 10_000);
});

test('small writes pass large writes that wait, and the end admits all', async () => {
  const { first } = new ModelArchive(1);
  first.throttle.limit(1, Infinity);
  const admitted = [MiB, MiB, KiB, KiB, 0].map((bytes) => first.throttle.admit(bytes));
  assert.equal(
    admitted.map((one) => one !== null),
    [false, true, false, true, false],
  );
  first.end();
  await Promise.all(admitted);
});

test('commits start in order within their window, also after a failure or a hang', async () => {
  const { first, clock } = new ModelArchive(1);
  const started: Deferred[] = [];
  const run = (bytes: number) => {
    const commit = new Deferred();
    const start = (): Promise<void> => {
      started.push(commit);
      return commit.promise;
    };
    return codeFrom(first.commits.run(bytes, start));
  };
  const counts: number[] = [];
  const steps = [
    () => [MiB / 2, MiB / 2, 4 * MiB, KiB].map(run),
    () => started[0]?.resolve(),
    () => started[1]?.reject(new Error('refused')),
    () => clock.advance(limits.archiveGapMs),
  ];
  for (const step of steps) {
    step();
    await settle();
    counts.push(started.length);
  }
  assert.equal(counts, [2, 2, 3, 4]);
  void run(limits.writersWaitingBytesMax);
  assert.is(await run(MiB), 'THEMIS_OVERLOADED');
});

test('cuts with long transactions are thinned without a gap', () => {
  const queue = new CutQueue();
  const later = [{ type: 'put', key: Buffer.from('a'), value: Buffer.alloc(2 * MiB) }] as const;
  for (let timeMs = 0; timeMs < 60_000; timeMs += 1_100) {
    queue.add({ timeMs, takenMs: timeMs, quietMs: 0, versions: new Map(), later, floor: null });
  }
  const steps = queue.cuts.map(({ timeMs }, at) => timeMs - (queue.cuts[at - 1]?.timeMs ?? 0));
  assert.ok(steps.length < 20 && Math.max(...steps) <= limits.archiveGapMs, steps.join());
});

test('one transaction beyond the bound of the queue costs no cut', () => {
  const queue = new CutQueue();
  const put = { type: 'put', key: Buffer.from('a'), value: Buffer.alloc(MiB) } as const;
  const huge = Array.from({ length: limits.archiveCutBytesMax / MiB + 1 }, () => put);
  for (const [at, later] of [[], huge, [], []].entries()) {
    const timeMs = at * limits.archiveGapMs;
    queue.add({ timeMs, takenMs: timeMs, quietMs: 0, versions: new Map(), later, floor: null });
  }
  assert.is(queue.cuts.length, 4);
});

test.run();
