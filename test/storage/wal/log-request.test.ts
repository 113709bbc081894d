/** Requests reach the writer's methods by name, and a name that nobody knows is refused. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { type LogWriter, readSuperblock, writeSuperblock } from '../../../src/storage/wal/index.ts';
import { answerRequest } from '../../../src/storage/wal/log-driver.ts';
import { FaultyFileSystem } from '../../doubles/index.ts';
import { hasCode } from '../../fixtures/failures.ts';
import { append, dir, folder, identity, kernel, openLog, run } from './log-fixture.ts';

test('truncate, restart and status are answered by the writer', () => {
  const { writer } = openLog(folder());
  for (let index = 1; index <= 4; index++) append(writer, run(1, index, [30_000]));
  assert.equal(answerRequest(writer, 'status', null), writer.status());
  assert.ok(writer.status().segments > 1);
  assert.is(answerRequest(writer, 'truncate', [1, 4]), null);
  assert.is(writer.status().segments, 1);
  assert.is(answerRequest(writer, 'restartStream', [1]), null);
  append(writer, run(1, 9, [10]));
});

test('a promise ceiling is durable before it is answered, and its failure ends the log', () => {
  let fs = folder();
  const before = {
    ...identity,
    version: 2,
    sequence: 1,
    ballot: 7,
    membershipEpoch: 1,
    ballotCeiling: 100,
    logPosition: 0,
    firstSequence: 0,
    knownPosition: 0,
    knownIndex: 0,
    watched: 0,
  };
  writeSuperblock(fs, `${dir}/superblock`, kernel, before);
  const raise = (writer: LogWriter, ballotCeiling: number) =>
    answerRequest(writer, 'raiseInSuperblock', ['ballotCeiling', ballotCeiling]);
  const { writer } = openLog(fs);
  assert.is(raise(writer, 300), 300);
  assert.is(raise(writer, 200), 300);
  fs = fs.crash('drop-unsynced');
  const read = readSuperblock(fs, `${dir}/superblock`, kernel);
  assert.equal(read, {
    kind: 'valid',
    superblock: { ...before, sequence: 2, ballotCeiling: 300 },
    repaired: 0,
  });
  const faulty = new FaultyFileSystem(fs);
  const failing = openLog(faulty).writer;
  faulty.inject({ operation: 'sync', path: 'superblock', error: 'EIO' });
  const hasFailed = hasCode('THEMIS_LOG_FAILED');
  assert.throws(() => raise(failing, 400), hasFailed);
  assert.throws(() => append(failing, run(1, 1, [10])), hasFailed);
});

test('an unknown request is an assertion', () => {
  const { writer } = openLog(folder());
  assert.throws(() => answerRequest(writer, 'sing', null), hasCode('THEMIS_ASSERTION'));
});

test.run();
