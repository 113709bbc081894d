/** Where values go: small ones into the log, large ones to the devices first, then their name. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf, Deferred, type ErrorCode, ThemisError } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import type { BlobDraft, BlobWriteStream } from '../../../src/storage/blob/index.ts';
import type { Committer } from '../../../src/store/core/commit/committer.ts';
import { type BlobSink, ValueWriter } from '../../../src/store/values/value-writer.ts';
import { drainStalledMs } from '../../../src/store/writes/ordered-writes.ts';
import { StreamSource } from '../../../src/store/writes/stream-source.ts';
import type { WriteOperation } from '../../../src/store/writes/write-operation.ts';
import { ManualClock, memoryTimers } from '../../doubles/index.ts';
import { hasCode } from '../../fixtures/failures.ts';

const inlineBytesMax = 10;
const key = Buffer.from('key');
const small = Buffer.alloc(inlineBytesMax, 's');
const large = Buffer.alloc(inlineBytesMax + 1, 'l');

interface Failures {
  /** Of every large value but the first. */
  readonly blob?: ErrorCode;
  /** Thrown by the committer's call, or what its promise rejects with. */
  readonly refused?: ErrorCode;
  readonly log?: ErrorCode;
}

function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString();
}

function errorOf(code: ErrorCode): ThemisError {
  return new ThemisError(code, 'played');
}

/** A writer over a committer and devices that note what they are asked. */
function played(failures: Failures = {}) {
  const heard: string[] = [];
  const draftOf = (blob: number): BlobDraft =>
    ({ blob, manifest: Buffer.from(`manifest ${blob}`) }) as Partial<BlobDraft> as BlobDraft;
  let blobs = 0;
  const held = new Map<string, Promise<void>>();
  const commit = (operations: readonly WriteOperation[]): Promise<void> => {
    if (failures.refused !== undefined) throw errorOf(failures.refused);
    heard.push(
      operations
        .map((one) => {
          const value = one.type === 'del' ? '' : `=${textOf(one.value)}`;
          return `${one.type} ${textOf(one.key)}${value}`;
        })
        .join('; '),
    );
    return failures.log === undefined ? Promise.resolve() : Promise.reject(errorOf(failures.log));
  };
  let openWriters = 0;
  const committer = {
    get openWriters() {
      return openWriters;
    },
    allProposed: async () => undefined,
    put: (at: Uint8Array, value: Uint8Array) => commit([{ type: 'put', key: at, value }]),
    write: commit,
    writeChecked: commit,
    flush: () => null,
  } as Partial<Committer> as Committer;
  const sink: BlobSink = {
    write: async (at, value) => {
      const blob = ++blobs;
      await held.get(textOf(at));
      heard.push(`blob ${blob} of ${textOf(at)}: ${value.length} bytes`);
      if (failures.blob !== undefined && blob > 1) throw errorOf(failures.blob);
      return draftOf(blob);
    },
    openWriteStream: async (at) => {
      const blob = ++blobs;
      let bytes = 0;
      return {
        write: async (chunk: Uint8Array) => {
          bytes += chunk.length;
        },
        finish: async () => {
          heard.push(`stream ${blob} of ${textOf(at)}: ${bytes} bytes`);
          return draftOf(blob);
        },
        abort: () => heard.push(`stream ${blob} aborted`),
      } as Partial<BlobWriteStream> as BlobWriteStream;
    },
    settle: ({ blob }, outcome) => heard.push(`${blob} ${outcome}`),
  };
  const rejected = (error: unknown) => heard.push(`rejected ${codeOf(error)}`);
  const clock = new ManualClock();
  const timers = memoryTimers(clock);
  const writer = new ValueWriter({
    expiryClock: { wallMs: () => 0 },
    committer,
    blobs: sink,
    timers,
    inlineBytesMax,
    rejected,
  });
  /** Large values of this key are not durable before the returned function is called. */
  const block = (name: string): (() => void) => {
    let release: () => void = () => undefined;
    held.set(
      name,
      new Promise((resolve) => {
        release = resolve;
      }),
    );
    return () => release();
  };
  /** The log has so many writers that it does not answer. */
  const stall = (writers: number): void => {
    openWriters = writers;
  };
  return { writer, heard, clock, block, stall };
}

async function turns(): Promise<void> {
  for (let i = 0; i < 3; i++) await new Promise((resolve) => setImmediate(resolve));
}

test('when one large value fails, the others are forgotten and nothing is committed', async () => {
  const { writer, heard } = played({ blob: 'THEMIS_DEVICES_TOO_FEW' });
  const code = await writer
    .write([
      { type: 'put', key, value: large },
      { type: 'put', key: Buffer.from('b'), value: large },
    ])
    .catch(codeOf);
  assert.is(code, 'THEMIS_DEVICES_TOO_FEW');
  assert.equal(heard.slice(2), ['1 abandoned', 'rejected THEMIS_DEVICES_TOO_FEW']);
});

test('what the log certainly did not take is forgotten; what it may have, is kept', async () => {
  const cases: readonly [Failures, string, boolean][] = [
    [{ refused: 'THEMIS_DISK_FULL' }, '1 abandoned', true],
    [{ refused: 'THEMIS_CLOSED' }, '1 abandoned', true],
    [{ log: 'THEMIS_OVERLOADED' }, '1 abandoned', false],
    [{ log: 'THEMIS_DISK_FULL' }, '1 abandoned', false],
    [{ log: 'THEMIS_LOG_FAILED' }, '1 committed', false],
    [{ log: 'THEMIS_TASK_FAILED' }, '1 committed', false],
  ];
  for (const [failures, settled, isCounted] of cases) {
    const { writer, heard } = played(failures);
    const code = await writer.put(key, large).catch(codeOf);
    assert.is(code, failures.refused ?? failures.log);
    assert.ok(heard.includes(settled), JSON.stringify(failures));
    assert.is(heard.includes(`rejected ${code}`), isCounted, 'what the committer told is not told');
  }
});

test('keys, values and batches over the limits are refused before a write', async () => {
  const { writer, heard } = played();
  const long = Buffer.alloc(limits.keyBytesMax + 1);
  assert.throws(() => writer.put(long, large), hasCode('THEMIS_KEY_TOO_LARGE'));
  const length = limits.blobReadBytesMax + 1;
  const unreadable = Object.defineProperty(new Uint8Array(0), 'length', { value: length });
  const tooLarge = hasCode('THEMIS_VALUE_TOO_LARGE', 'putStream');
  assert.throws(() => writer.put(key, unreadable), tooLarge);
  const batch = [{ type: 'put', key, value: unreadable }] as const;
  assert.throws(() => writer.write(batch), tooLarge);
  const source = (async function* () {
    yield large;
  })();
  assert.is(
    await writer.putStream(long, new StreamSource(source)).catch(codeOf),
    'THEMIS_KEY_TOO_LARGE',
  );
  assert.equal(heard, ['rejected THEMIS_KEY_TOO_LARGE']);
});

async function* chunks(...all: readonly unknown[]): AsyncGenerator<unknown> {
  for (const one of all) {
    if (one instanceof Error) throw one;
    yield one;
  }
}

test('a stream that fails, or gives what is no bytes, leaves nothing', async () => {
  for (const [bad, code] of [
    [errorOf('THEMIS_ABORTED'), 'THEMIS_ABORTED'],
    [7, 'THEMIS_CONFIG_INVALID'],
  ] as const) {
    const { writer, heard } = played();
    assert.is(
      await writer.putStream(key, new StreamSource(chunks(large, bad))).catch(codeOf),
      code,
    );
    assert.equal(heard, ['stream 1 aborted', `rejected ${code}`]);
    const early = played();
    assert.is(
      await early.writer.putStream(key, new StreamSource(chunks('a', bad))).catch(codeOf),
      code,
    );
    assert.equal(early.heard, [`rejected ${code}`]);
  }
});

test('writes of one key keep the order of their calls; other keys do not wait', async () => {
  const { writer, heard } = played();
  const reused = Uint8Array.from(small);
  const all = [
    writer.put(key, large),
    writer.put(key, reused),
    writer.put(Buffer.from('other'), small),
    writer.write([{ type: 'del', key }]),
    writer.put(key, large),
  ];
  reused.fill(0);
  await Promise.all(all);
  const commands = heard.filter((line) => /^(put|del|blob key)/.test(line));
  assert.equal(commands, [
    `put other=${small}`,
    'blob key=manifest 1',
    `put key=${small}`,
    'del key',
    'blob key=manifest 2',
  ]);
});

test('a write that fails early does not let those behind it overtake those before it', async () => {
  const { writer, heard, block } = played({ blob: 'THEMIS_DEVICES_TOO_FEW' });
  const release = block('key');
  const first = writer.put(key, large);
  const failing = writer
    .write([
      { type: 'del', key },
      { type: 'put', key: Buffer.from('b'), value: large },
    ])
    .catch(codeOf);
  const last = writer.write([{ type: 'del', key }]);
  await turns();
  release();
  await Promise.all([first, last]);
  assert.is(await failing, 'THEMIS_DEVICES_TOO_FEW');
  assert.equal(
    heard.filter((line) => /^(blob key=|del)/.test(line)),
    ['blob key=manifest 1', 'del key'],
  );
});

test('a stream holds back no write; one that succeeds replaces it, a failed one not', async () => {
  const { writer, heard } = played();
  let end: () => void = () => undefined;
  const ended = new Promise<void>((resolve) => {
    end = resolve;
  });
  const streamed = writer.putStream(
    key,
    new StreamSource(
      (async function* () {
        yield large;
        await ended;
      })(),
    ),
  );
  await turns();
  await writer.put(key, small);
  end();
  await streamed;
  assert.equal(heard, [`put key=${small}`, 'stream 1 of key: 11 bytes', '1 abandoned']);
  const failing = played({ log: 'THEMIS_OVERLOADED' });
  const second = failing.writer.putStream(key, new StreamSource(chunks(large))).catch(codeOf);
  assert.is(await failing.writer.write([{ type: 'del', key }]).catch(codeOf), 'THEMIS_OVERLOADED');
  await second;
  assert.equal(failing.heard, [
    'del key',
    'stream 1 of key: 11 bytes',
    'blob key=manifest 1',
    '1 abandoned',
  ]);
});

const unchecked = { check: () => undefined };
const putOf = (value: string, at = key) =>
  [{ type: 'put', key: at, value: Buffer.from(value) }] as const;

/** Begins a stream of `key`, which ends when the returned function is called. */
function openStream(writer: ValueWriter): () => Promise<void> {
  const ended = new Deferred();
  async function* source() {
    yield Buffer.from('stream');
    await ended.promise;
  }
  const streamed = writer.putStream(key, new StreamSource(source()));
  return () => {
    ended.resolve();
    return streamed;
  };
}

test('a commit replaces a stream, unless it is that of an earlier conditional write', async () => {
  const other = played();
  const endStream = openStream(other.writer);
  const failed = other.writer.order.writeIf({ operations: putOf('if') }, async () => {
    await other.writer.writeChecked(putOf('commit'), unchecked);
    throw errorOf('THEMIS_VERSION_CONFLICT');
  });
  assert.is(await failed.catch(codeOf), 'THEMIS_VERSION_CONFLICT');
  await endStream();
  assert.equal(other.heard, ['put key=commit']);

  const { writer, heard } = played();
  const written = writer.order.writeIf({ operations: putOf('if') }, (own) =>
    writer.writeChecked(own, unchecked),
  );
  await Promise.all([written, openStream(writer)()]);
  assert.equal(heard, ['put key=if', 'put key=stream']);
});

test('a commit follows earlier writes, but none that waits for a conditional write', async () => {
  const { writer, heard, block } = played();
  const release = block('key');
  const decided = new Deferred();
  const other = Buffer.from('other');
  const calls = [
    writer.order.writeIf({ operations: putOf('if', other) }, () => decided.promise),
    writer.put(key, large),
    writer.write([...putOf('behind'), ...putOf('behind', other)]),
  ];
  const committed = writer.writeChecked(putOf('commit'), unchecked);
  await turns();
  release();
  await committed;
  decided.resolve();
  await Promise.all(calls);
  assert.equal(
    heard.filter((line) => line.includes('=')),
    ['blob key=manifest 1', 'put key=commit', 'put key=behind; put other=behind'],
  );
});

test('a large value follows a batch that a split returns while the devices work', async () => {
  const { writer, heard, block } = played();
  const release = block('key');
  const written = writer.put(key, large);
  const moved = new Deferred();
  void writer.order.queue({ operations: putOf('moved') }, 'moved', () => moved.promise);
  release();
  await turns();
  assert.equal(heard, ['blob 1 of key: 11 bytes']);
  moved.resolve();
  await written;
});

test('closing gives up a conditional write, but not the slow write before it', async () => {
  const { writer, clock, block } = played();
  const release = block('key');
  const written = writer.put(key, large);
  void writer.order.writeIf({ operations: putOf('if') }, () => new Promise(() => undefined));
  void writer.put(key, small);
  let isClosed = false;
  const closed = writer.order.drain().then(async () => {
    await writer.close();
    isClosed = true;
  });
  clock.advance(drainStalledMs);
  await turns();
  assert.not(isClosed);
  release();
  await Promise.all([written, closed]);
});

test('closing waits for what was called, but not for a stream that gives nothing', async () => {
  const { writer, heard, clock, block } = played();
  const release = block('key');
  const written = writer.put(key, large);
  const stalled = writer.putStream(
    Buffer.from('s'),
    new StreamSource(chunks(new Promise(() => undefined))),
  );
  let isClosed = false;
  const closed = writer.close().then(() => {
    isClosed = true;
  });
  await turns();
  clock.advance(limits.closeStalledMs);
  await turns();
  clock.advance(limits.closeStalledMs);
  assert.is(await stalled.catch(codeOf), 'THEMIS_CLOSED');
  await turns();
  assert.not(isClosed);
  release();
  await Promise.all([written, closed]);
  assert.ok(heard.includes('1 committed'));
});

test('closing does not wait for a log that answers nothing', async () => {
  const { writer, clock, block, stall } = played();
  block('key');
  void writer.put(key, large);
  const closed = writer.close();
  stall(2);
  clock.advance(limits.closeStalledMs);
  stall(1);
  clock.advance(limits.closeStalledMs);
  let isClosed = false;
  void closed.then(() => {
    isClosed = true;
  });
  await turns();
  assert.not(isClosed, 'it answered one');
  clock.advance(limits.closeStalledMs);
  await closed;
});

test('what waits is bounded by its memory; one value alone may exceed it', async () => {
  const { writer, block } = played();
  block('key');
  const half = new Uint8Array(limits.writersWaitingBytesMax / 2);
  void writer.put(key, half);
  assert.throws(() => writer.put(key, half), hasCode('THEMIS_OVERLOADED'));
  const other = played();
  await other.writer.put(key, new Uint8Array(limits.writersWaitingBytesMax));
});

test('a write goes on when the one before it failed', async () => {
  const { writer, heard } = played({ blob: 'THEMIS_DEVICES_TOO_FEW' });
  await writer.put(Buffer.from('first'), large);
  const failing = writer.put(key, large).catch(codeOf);
  await writer.put(key, small);
  assert.is(await failing, 'THEMIS_DEVICES_TOO_FEW');
  assert.is(heard.at(-1), `put key=${small}`);
});

test.run();
