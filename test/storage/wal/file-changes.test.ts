/** The file calls of the log thread, and those that it leaves to other threads. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { GiB, KiB, MiB, ThemisError } from '../../../src/runtime/base/index.ts';
import { seededRandom } from '../../../src/runtime/io/index.ts';
import { loadKernel } from '../../../src/runtime/kernel/index.ts';
import { failure, type ThreadRequest } from '../../../src/runtime/pool/index.ts';
import { LogThread } from '../../../src/storage/wal/log-thread.ts';
import type { LogThreadEvent } from '../../../src/storage/wal/log-thread-driver.ts';
import type { LogWriterDeps } from '../../../src/storage/wal/log-writer.ts';
import { prepareFile } from '../../../src/storage/wal/preparation.ts';
import { FaultyFileSystem, type FileCall } from '../../doubles/index.ts';
import { dir, folder, namesOf, openLog, recover, segmentBytes } from './log-fixture.ts';
import { LoopUnderTest } from './loop-fixture.ts';

const { kernel } = loadKernel();

/** A log whose other threads run only in `help`, over their own view of the files. */
class HelpedLog {
  readonly disk = folder(GiB);
  readonly options: Partial<LogWriterDeps>;
  readonly own: FileCall[] = [];
  readonly others: FileCall[] = [];
  readonly answered: string[] = [];
  readonly refused: string[] = [];
  readonly events: LogThreadEvent[] = [];
  readonly thread: LogThread;
  written = 0;
  afterCall = (_call: FileCall): void => undefined;
  readonly #it: LoopUnderTest;
  readonly #requests: ThreadRequest[] = [];
  readonly #replies: string[] = [];

  constructor(overrides: Partial<LogWriterDeps> = {}) {
    const history = { historyBytes: 3 * segmentBytes, compression: true };
    this.options = { kernel, spareSegments: 2, ...history, ...overrides };
    const options = { ...this.options, lendsChanges: true, ringBytes: MiB };
    this.#it = new LoopUnderTest(this.#view(this.own), options);
    const { loop, writer, control } = this.#it;
    this.thread = new LogThread({
      loop,
      writer,
      control,
      words: control,
      clock: { monotonicMs: () => 0, wallMs: () => 0 },
      buffered: false,
      prepares: true,
      port: {
        receive: () => this.#requests.shift() ?? null,
        answer: ({ task }) => void this.answered.push(task),
        refuse: ({ task }) => void this.refused.push(task),
        report: (event) => void this.events.push(event as LogThreadEvent),
      },
    });
  }

  /** The sizes of the files whose names contain `part`. */
  sizes(part: string): number[] {
    const names = this.disk.list(`${dir}/log`).filter((name) => name.includes(part));
    return names.map((name) => this.disk.stat(`${dir}/log/${name}`)?.bytes ?? 0);
  }

  /** With the default segments, each batch fills one. */
  write(bytes = 40 * KiB): void {
    this.#it.putAll(bytes);
    this.#it.publish();
    while (this.thread.step());
    this.#it.ring.release(this.#it.durable);
    this.written++;
  }

  ask(task: string, argument: unknown = null): void {
    this.#requests.push({ id: 0, task, argument });
    while (this.thread.rest());
  }

  /** Does the work of the other threads, but holds their replies back until `help`. */
  prepare(): void {
    for (const event of this.events.splice(0)) this.#perform(event);
  }

  help(): void {
    for (;;) {
      for (const reply of this.#replies.splice(0)) this.ask(reply, { kind: 'ok', value: null });
      const event = this.events.shift();
      if (event === undefined) return;
      this.#perform(event);
    }
  }

  /** Writes, and truncates the log after every third batch. */
  run(batches: number, bytes?: number): void {
    for (let left = batches; left > 0; left--) {
      this.write(bytes);
      if (this.written % 3 === 0) this.ask('truncate', [1, this.written - 1]);
      this.help();
    }
  }

  #perform(event: LogThreadEvent): void {
    if ('ended' in event) return;
    const preparation =
      'changes' in event ? ({ kind: 'changes', ...event } as const) : event.preparation;
    const task = { preparation, control: this.#it.control, isPaced: false };
    prepareFile(this.#view(this.others), task);
    this.#replies.push('changes' in event ? 'changed' : 'prepared');
  }

  #view(calls: FileCall[]): FaultyFileSystem {
    const onCall = (call: FileCall, phase: string): void => {
      if (phase !== 'after') return;
      calls.push(call);
      this.afterCall(call);
    };
    return new FaultyFileSystem(this.disk, { onCall });
  }
}

/** The kinds of calls that rename or free a file, by the endings of its names. */
function changesIn(calls: readonly FileCall[]): string[] {
  const changes = calls
    .filter(({ operation }) => ['rename', 'unlink', 'truncate', 'removeTree'].includes(operation))
    .map(({ operation, path, target }) => {
      const paths = target === undefined ? [path] : [path, target];
      return [operation, ...paths.map((one) => one.split(/[./]/).at(-1))].join(' ');
    });
  return [...new Set(changes)].sort();
}

function warmLog(overrides?: Partial<LogWriterDeps>, batchBytes?: number): HelpedLog {
  const log = new HelpedLog(overrides);
  log.run(9, batchBytes);
  for (const list of [log.own, log.others, log.answered]) list.length = 0;
  return log;
}

test('under small batches the log thread only names new segments, and no file is freed', () => {
  const log = warmLog();
  log.run(12);
  assert.equal(changesIn(log.own), ['rename zero wal']);
  assert.equal(changesIn(log.others), ['rename old raw', 'rename raw zero', 'rename wal old']);
  assert.is(log.own.filter(({ operation }) => operation === 'syncDirectory').length, 12);
});

test('within a segment a batch is one synced write, and a status no call', () => {
  const log = warmLog();
  log.write(100);
  log.ask('status');
  assert.equal(
    log.own.map(({ operation }) => operation),
    ['write'],
  );
});

test('in a bulk load other threads replace and delete the history', () => {
  const sizes = { segmentBytes: 256 * KiB, historyBytes: MiB, staging: new Uint8Array(256 * KiB) };
  const log = warmLog(sizes, 200 * KiB);
  log.run(9, 200 * KiB);
  log.ask('dropHistory');
  log.help();
  assert.equal(changesIn(log.own), ['rename zero wal']);
  assert.is(changesIn(log.others).includes('rename ready old'), kernel.snappy !== undefined);
  assert.equal(log.sizes('.old'), []);
});

test('a request is answered once its files are gone, whichever thread deletes them', () => {
  const ends: Record<string, (log: HelpedLog) => void> = {
    'the other thread works': (log) => log.help(),
    'it fails': (log) => log.ask('changed', failure(new ThemisError('THEMIS_TASK_FAILED', 'exit'))),
    'the disk is full': (log) => log.ask('makeRoom'),
    'the log stops': (log) => log.ask('stop'),
  };
  for (const [name, end] of Object.entries(ends)) {
    const log = warmLog();
    log.ask('dropHistory');
    log.write(100);
    assert.equal([log.answered, log.sizes('.old').length], [[], 3], name);
    end(log);
    assert.equal([log.answered.includes('dropHistory'), log.sizes('.old')], [true, []], name);
  }
});

test('a log that fails refuses the requests that wait for other threads', () => {
  const log = warmLog();
  log.ask('dropHistory');
  log.thread.fail();
  assert.equal(log.refused, ['dropHistory']);
});

for (const seed of [1, 2, 3]) {
  test(`a power cut loses nothing, however late the other threads are, seed ${seed}`, () => {
    const random = seededRandom(seed).stream('changes');
    const log = warmLog({ historyBytes: (seed - 1) * segmentBytes });
    let truncated = log.written - 1;
    log.afterCall = (call) => {
      if (changesIn([call]).length === 0 && call.operation !== 'write') return;
      const { found, recovered } = recover(log.disk.crash({ random }), log.options);
      assert.equal([recovered.damages, recovered.missing], [[], []]);
      for (let index = truncated + 1; index <= log.written; index++) {
        assert.ok(namesOf(found).includes(`1/${index}`), `record ${index}`);
      }
    };
    for (let step = 0; step < 20; step++) {
      log.write();
      if (random.below(3) === 0) {
        truncated = log.written - 1;
        log.ask('truncate', [1, truncated]);
      }
      // The log thread applies the changes that it has lent, and the other thread repeats them.
      if (random.below(5) === 0) log.ask('makeRoom');
      if (random.below(2) === 0) log.help();
    }
  });
}

test('no spare outlasts the log, wherever its preparation and the close meet', () => {
  const isSpare = (one: LogThreadEvent) => 'preparation' in one && one.preparation.kind === 'spare';
  const stop = (log: HelpedLog) => log.ask('stop');
  const prepare = (log: HelpedLog) => log.prepare();
  for (const [first, second] of [
    [stop, prepare],
    [prepare, stop],
  ] as const) {
    for (let at = 1; ; at++) {
      const log = new HelpedLog();
      for (log.write(); !log.events.some(isSpare); log.write()) log.help();
      let calls = 0;
      log.afterCall = () => {
        if (++calls === at) second(log);
      };
      first(log);
      if (calls < at) break;
      // The other thread may have replied before it saw the end.
      log.help();
      assert.equal(log.sizes('spare'), [], `${second.name} after call ${at} of ${first.name}`);
    }
  }
});

test('a rest shrinks the pools, an open keeps them so, and writes grow them back', () => {
  const log = new HelpedLog({ segmentBytes: 2 * MiB, ballastBytes: 4 * MiB, reserveBytes: 0 });
  const pools = () => ['reserve', 'ballast', 'spare'].flatMap((part) => log.sizes(part));
  const rest = (stateBytes: number): number[] => {
    log.ask('rest', [stateBytes]);
    log.help();
    return pools();
  };
  const whole = [4 * MiB, 4 * MiB, 2 * MiB, 2 * MiB];
  log.run(45);
  log.own.length = 0;
  assert.equal(rest(GiB), whole);
  assert.equal(rest(128 * MiB), [2 * MiB, 2 * MiB, 2 * MiB]);
  assert.equal(rest(MiB), [MiB, MiB]);
  assert.equal(changesIn(log.own), []);
  const reopened = log.disk.crash('keep-all');
  openLog(reopened, log.options);
  assert.is(reopened.stat(`${dir}/log/reserve`)?.bytes, MiB);
  for (let batches = 1; batches <= 30; batches++) {
    log.run(1);
    assert.ok((pools()[0] ?? 0) >= 2 * batches * 40 * KiB, 'the reserve covers the new writes');
  }
  assert.equal(pools(), whole);
  const space = log.disk.space(dir);
  log.disk.space = () => ({ ...space, freeBytes: 34 * MiB });
  assert.equal(rest(MiB), whole, 'a disk that is filling up keeps them');
});

test.run();
