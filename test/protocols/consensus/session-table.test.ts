/** Sessions: how far the writes of each client are in the log, through evictions and restarts. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  blockOf,
  entryKinds,
  logStart,
  WriteSessionTable,
} from '../../../src/protocols/consensus/index.ts';
import { viewOf } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { seededRandom } from '../../../src/runtime/io/index.ts';
import { portableKernel } from '../../../src/runtime/kernel/index.ts';
import { hasCode } from '../../fixtures/failures.ts';

const start = (index: number) => {
  return { index, kind: entryKinds.sessionStart, client: 0, clientSequence: 0 };
};
const command = (index: number, client: number, clientSequence: number) => {
  return { index, kind: entryKinds.command, client, clientSequence };
};
const reopen = (table: WriteSessionTable, max?: number) =>
  WriteSessionTable.decode(table.encode(portableKernel), portableKernel, max);

test('the newest number of a session counts, whatever comes again', () => {
  const table = new WriteSessionTable();
  table.step(start(7));
  assert.equal(table.get(7), { sequence: 0, index: 7 });
  table.step(command(8, 7, 1));
  table.step(command(9, 7, 4));
  table.step(command(10, 7, 3));
  assert.equal(table.get(7), { sequence: 4, index: 9 });
  table.step(start(7));
  table.step(command(8, 7, 1));
  assert.equal(table.get(7), { sequence: 4, index: 9 }, 'stepping over it again changes nothing');
});

test('entries without a session, and of one that was never opened, change nothing', () => {
  const table = new WriteSessionTable();
  table.step(command(1, 0, 0));
  table.step(command(2, 1, 1));
  assert.is(table.size, 0);
});

test('a new session evicts the one that was used least recently; a retry is a use', () => {
  const table = new WriteSessionTable(2);
  table.step(start(1));
  table.step(start(2));
  table.step(command(3, 1, 1));
  table.step(command(4, 2, 1));
  table.step(command(5, 1, 1));
  table.step(start(6));
  assert.equal(table.get(1), { sequence: 1, index: 3 });
  assert.is(table.get(2), undefined);
});

test('blocks are the same as their entries one by one, also when some come again (seed 12)', () => {
  const random = seededRandom(12).stream('sessions');
  let [byEntry, byBlock] = [new WriteSessionTable(4), new WriteSessionTable(4)];
  const newest = new Map<number, number>();
  let last = logStart;
  let before = null;
  for (let i = 0; i < 1_000; i++) {
    const drafts = Array.from({ length: 1 + random.below(6) }, () => {
      const clients = [...newest.keys()].slice(-5);
      const client = clients[random.below(clients.length || 1)] ?? 0;
      const isStart = client === 0 || random.chance(0.05);
      const clientSequence = isStart ? 0 : (newest.get(client) ?? 0) + 1 + random.below(2);
      if (!isStart) newest.set(client, clientSequence);
      const kind = isStart ? entryKinds.sessionStart : entryKinds.command;
      return { kind, payload: new Uint8Array(3), client: isStart ? 0 : client, clientSequence };
    });
    const block = blockOf(last, 9, drafts, portableKernel);
    last = block.last;
    for (const entry of block.entries()) {
      byEntry.step(entry);
      if (entry.kind === entryKinds.sessionStart) newest.set(entry.index, 0);
    }
    byBlock.committed([block]);
    if (before !== null && random.chance(0.2)) byBlock.committed([before, block]);
    before = block;
    if (random.chance(0.1)) [byEntry, byBlock] = [reopen(byEntry, 4), reopen(byBlock, 4)];
    for (const client of newest.keys()) {
      const sequence = byBlock.get(client)?.sequence;
      const isRight = sequence === undefined || sequence === newest.get(client);
      assert.ok(isRight, `${client}: ${sequence}, not ${newest.get(client)}`);
    }
    assert.is(byBlock.size, byEntry.size);
  }
});

test('a table that is damaged anywhere is refused; none at all is empty', () => {
  const table = new WriteSessionTable();
  for (let index = 1; index < 6; index++) table.step(start(index));
  const bytes = table.encode(portableKernel);
  const isRefused = hasCode('THEMIS_MESSAGE_INVALID');
  for (let at = 0; at < bytes.length; at++) {
    const bad = bytes.slice();
    bad[at] = (bad[at] ?? 0) ^ (1 << (at % 8));
    assert.throws(() => WriteSessionTable.decode(bad, portableKernel), isRefused);
    if (at === 0) continue;
    assert.throws(() => WriteSessionTable.decode(bytes.slice(0, at), portableKernel), isRefused);
  }
  const twice = bytes.slice();
  viewOf(twice).setUint32(16, 2, true);
  viewOf(twice).setUint32(0, portableKernel.crc32c(twice, 4, twice.length - 4, 0), true);
  assert.throws(() => WriteSessionTable.decode(twice, portableKernel), isRefused);
  assert.is(WriteSessionTable.decode(new Uint8Array(0), portableKernel).size, 0);
});

test('the fullest table fits the limit of its bytes', () => {
  const table = new WriteSessionTable();
  for (let index = 1; index <= limits.sessionsMax + 1; index++) table.step(start(index));
  assert.is(table.size, limits.sessionsMax);
  assert.ok(table.encode(portableKernel).length <= limits.sessionsBytesMax);
});

test.run();
