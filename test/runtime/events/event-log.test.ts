/** Events: their bounds, their text, their selection over nodes, and their file. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ThemisError } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import {
  checkEventQuery,
  EventFile,
  EventLog,
  selectEvents,
} from '../../../src/runtime/events/index.ts';
import { type BackgroundFiles, nodeTimers, type Timers } from '../../../src/runtime/io/index.ts';

const clock = { nowMs: 0, wallMs: () => clock.nowMs };
const messages = (log: EventLog) => log.all.map(({ message }) => message);

test('a flood of one kind is bounded and displaces no other kind or level', () => {
  const log = new EventLog(clock);
  log.record('warn', 'frequent', 'Once.');
  log.record('info', 'rare', 'Once, too.');
  for (let at = 0; at < 3 * limits.eventsKeptMax; at++) log.record('info', 'frequent', `${at}`);
  assert.ok(log.all.length <= limits.eventsKeptMax);
  assert.equal(
    [...messages(log).slice(0, 2), messages(log).at(-1)],
    ['Once.', 'Once, too.', '2999'],
  );
});

test('work that keeps failing is an event a minute, and an interruption is none', () => {
  const time = { nowMs: 0, wallMs: () => time.nowMs };
  const log = new EventLog(time);
  for (; time.nowMs < 2 * limits.workFailedEventMs; time.nowMs += 1_000) {
    log.workFailed('A', new ThemisError('THEMIS_DISK_FULL', `${time.nowMs}`));
    log.workFailed('B', new ThemisError('THEMIS_NOT_LEADER', 'Another node leads.'));
    log.workFailed('B', new ThemisError('THEMIS_CLOSED', 'It is closed.'));
  }
  log.workFailed('B', new Error('Broken.'));
  assert.equal(messages(log), [
    'A failed, and is retried: 0',
    `A failed, and is retried: ${limits.workFailedEventMs}`,
    'B failed, and is retried: Broken.',
  ]);
  assert.equal(log.all[0]?.details, { work: 'A' });
});

test('text cannot end a line or steer a terminal, and a failing listener fails nothing', () => {
  const log = new EventLog(clock);
  log.subscribe(() => assert.unreachable());
  log.subscribe(async () => assert.unreachable());
  log.subscribe((event) => void Object.assign(event.details, { key: 'changed' }));
  log.record('info', 'x', 'a\n\x1b[2J\u202e<b>', { key: `\r${'k'.repeat(9_000)}` });
  assert.equal(messages(log), ['a\\x0a\\x1b[2J\\u202e<b>']);
  assert.is(log.all[0]?.details['key'], '\\x0d'.padEnd(limits.eventTextMax, 'k'));
});

test('an event that several nodes saw is listed once, and one that recurs each time', () => {
  const log = new EventLog(clock);
  const seen = [
    [2, 20],
    [1, 10],
    [3, 30],
    [1, 40],
    [2, 50],
    [3, 60_000],
  ] as const;
  for (const [node, nowMs] of seen) {
    [log.node, clock.nowMs] = [node, nowMs];
    log.record('info', 'leader elected', 'Node 1 leads shard 1.');
  }
  log.record('debug', 'detail', 'A detail.');
  const times = (query = {}) => selectEvents(log.all, query).map(({ timeMs }) => timeMs);
  assert.equal(times(), [10, 40, 60_000]);
  assert.equal(times({ sinceMs: 15 }), [40, 60_000]);
  assert.equal(times({ limit: 2, level: 'debug' }), [60_000, 60_000]);
  assert.equal(times({ level: 'warn' }), []);
  for (const wrong of [{ limit: 0 }, { limit: 1.5 }, { sinceMs: Number.NaN }, { level: 'loud' }]) {
    assert.throws(() => checkEventQuery(wrong as never), /must be/);
  }
});

test('equal events that nodes record about themselves are all listed', () => {
  const log = new EventLog({ wallMs: () => 0 });
  for (const node of [1, 2]) {
    log.node = node;
    log.record('error', 'disk full', 'The disk is full.');
  }
  assert.equal(selectEvents(log.all, {}), log.all);
});

test('the file survives a restart, damage and a write that fails', async () => {
  const disk = { text: '', isFull: false };
  const write = async (text: string) => {
    if (disk.isFull) throw new Error('ENOSPC');
    disk.text = text;
    return text.length;
  };
  const files: BackgroundFiles = {
    read: async () => Buffer.from(disk.text),
    append: (_, bytes) => write(disk.text + Buffer.from(bytes)),
    replace: async (_, bytes) => void (await write(Buffer.from(bytes).toString())),
    rename: async () => undefined,
    syncDirectory: async () => undefined,
  };
  const due: (() => void)[] = [];
  const after: Timers['after'] = (_, call) => {
    due.push(call);
    return { cancel: () => undefined };
  };
  const timers = { ...nodeTimers(), after };
  const run = async (...steps: [message: string, isFull: boolean][]) => {
    const log = new EventLog(clock);
    const file = await EventFile.open('/n1', { log, files, timers });
    for (const [message, isFull] of steps) {
      disk.isFull = isFull;
      log.record('info', 'step', message);
      await new Promise(setImmediate);
      due.shift()?.();
    }
    await file.close();
    due.length = 0;
    return messages(log);
  };
  await run(['a', false], ['b', true], ['c', false], ['d', false]);
  disk.text += 'null\n{"timeMs":"x"}\n{"timeMs":1,"le';
  await run(['e', false]);
  assert.equal(await run(), ['a', 'b', 'c', 'd', 'e']);
});

test.run();
