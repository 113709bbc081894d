/** The audit log: one line an entry whatever the text, files of bounded size, no silent loss. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { auditing } from '../../../src/network/rpc/index.ts';
import type { ServerCall } from '../../../src/network/rpc/server/server-call.ts';
import { statusCodes } from '../../../src/network/rpc/status-codes.ts';
import { type AuditEntry, AuditLog } from '../../../src/network/security/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { backgroundFilesOver, SystemError } from '../../../src/runtime/io/index.ts';
import { ManualClock, MemoryFileSystem } from '../../doubles/index.ts';
import * as fc from '../../fixtures/properties.ts';
import { nowMs } from './certificates.ts';

const bytes = (text: string): Uint8Array => Buffer.from(text);
const entry: AuditEntry = { who: 'client a of b', from: '[::1]:1', what: 'store/x', outcome: 'OK' };

function start(options: { readonly capacityBytes?: number } = {}) {
  const files = new MemoryFileSystem(options);
  const background = { ...backgroundFilesOver(files) };
  const clock = new ManualClock(0, nowMs);
  const log = new AuditLog({
    path: '/audit.log',
    files: background,
    clock,
  });
  const read = async (path: string): Promise<string> => {
    return Buffer.from((await background.read(path, 2 ** 30)) ?? []).toString();
  };
  return { files, background, clock, log, read };
}

test('an entry is a line with who, from where, what, when and the outcome', async () => {
  const { log, read } = start();
  log.record(entry);
  log.record({ ...entry, outcome: 'PERMISSION_DENIED' });
  await log.flush();
  const lines = (await read('/audit.log')).trimEnd().split('\n');
  assert.equal(JSON.parse(lines[0] ?? ''), { time: new Date(nowMs).toISOString(), ...entry });
  assert.is(JSON.parse(lines[1] ?? '').outcome, 'PERMISSION_DENIED');
});

test('an entry is written whatever moment of writing another one it comes in', async () => {
  for (let turns = 0; turns < 50; turns++) {
    const { log, read } = start();
    log.record(entry);
    for (let turn = 0; turn < turns; turn++) await null;
    log.record(entry);
    await log.flush();
    assert.is((await read('/audit.log')).split('\n').length, 3, `after ${turns} turns`);
  }
});

test('text of peers stays text', async () => {
  const special = fc.constantFrom('\n', '\r', '"', '\\', '\u001b[2J', '\u009b', '\u2028', '\u202e');
  const text = fc.string({ unit: fc.oneof(special, fc.string({ unit: 'binary', maxLength: 1 })) });
  const check = async (what: string): Promise<void> => {
    const { log, read } = start();
    log.record({ ...entry, what });
    await log.flush();
    const written = await read('/audit.log');
    assert.match(written, /^[^\p{Cc}\p{Zl}\p{Zp}\u202a-\u202e]*\n$/u);
    assert.is(JSON.parse(written).what, what.slice(0, limits.auditTextMax));
  };
  await fc.assert(fc.property(text, check), { numRuns: 200 });
});

test('a full file is set aside, and the oldest makes room', async () => {
  const { files, log } = start();
  const rounds = limits.auditFilesKept + 2;
  for (let round = 1; round <= rounds; round += 1) {
    log.record({ ...entry, who: `first ${round}` });
    await log.flush();
    const file = files.open('/audit.log', { access: 'read-write' });
    file.truncate(limits.auditFileBytes);
    file.close();
    log.record({ ...entry, who: `last ${round}` });
    await log.flush();
  }
  const kept = Array.from({ length: limits.auditFilesKept }, (_, index) => index + 1);
  assert.equal(
    files.list('/'),
    kept.map((number) => `audit.log.${number}`),
  );
  for (const number of kept) {
    const file = files.open(`/audit.log.${number}`, { access: 'read' });
    const end = Buffer.alloc(200);
    file.read(end, 0, 200, file.size() - 200);
    file.close();
    assert.match(end.toString(), `"who":"last ${rounds + 1 - number}"`);
  }
});

test('a full file that cannot be renamed is written on, and costs no older one', async () => {
  const { files, background, log, read } = start();
  const { rename } = background;
  for (const name of ['/audit.log.1', '/audit.log.2']) await background.append(name, bytes(name));
  await background.append('/audit.log', new Uint8Array(limits.auditFileBytes));
  // As where somebody has made the log append-only.
  background.rename = async (from, to) => {
    if (from === '/audit.log') throw new SystemError('EBUSY', 'rename', from);
    await rename(from, to);
  };
  for (let i = 0; i < 5; i++) {
    log.record({ ...entry, what: `call ${i}` });
    await log.flush();
  }
  assert.equal(files.list('/'), ['audit.log', 'audit.log.2', 'audit.log.3']);
  assert.is(await read('/audit.log.3'), '/audit.log.2');
  assert.match(await read('/audit.log'), /call 0(?:.|\n)*call 4/);
  assert.match(log.findings().join(), /^\/audit\.log is full and grows: .*EBUSY/);
  background.rename = rename;
  log.record(entry);
  await log.flush();
  assert.equal(files.list('/'), ['audit.log.1', 'audit.log.2', 'audit.log.3']);
  assert.equal(log.findings(), []);
});

test('entries that the disk refused are counted and reported', async () => {
  const { log } = start({ capacityBytes: 0 });
  log.record(entry);
  await log.flush();
  assert.match(log.findings().join(), /^Lost 1 entry of \/audit\.log \(.*\); check its disk/);
});

test('an entry behind one that was cut off has a line of its own', async () => {
  const { files, log, read } = start({ capacityBytes: 8_192 });
  const filler = files.open('/filler', { access: 'read-write', create: true });
  filler.truncate(4_096);
  for (let i = 0; i < 6; i++) {
    log.record({ ...entry, what: 'x'.repeat(900) });
    await log.flush();
  }
  filler.truncate(0);
  filler.close();
  log.record({ ...entry, what: 'last' });
  await log.flush();
  const lines = (await read('/audit.log')).trimEnd().split('\n');
  assert.is(JSON.parse(lines.at(-1) ?? '').what, 'last');
  assert.match(log.findings().join(), /^Lost [12] entr/);
});

test('a flood of refused gRPC calls is summed up, and hides no other refusal', async () => {
  const { log, read, clock } = start();
  const end = (method: string, code: number = statusCodes.PERMISSION_DENIED): void => {
    const call = { path: method, peer: { name: entry.who, address: entry.from } } as ServerCall;
    auditing(log).end?.(call, { code, message: '', details: null }, null);
  };
  for (let left = limits.auditRefusalsMax + 500; left > 0; left--) end('Put');
  end('Get', statusCodes.UNAVAILABLE);
  end('Delete');
  clock.advance(limits.auditRefusalsMs);
  end('Put');
  await log.flush();
  const lines = (await read('/audit.log')).trimEnd().split('\n');
  const found = lines
    .map((line) => JSON.parse(line))
    .map(({ what, count = 1 }) => `${what} ${count}`);
  const listed = Array(limits.auditRefusalsMax).fill('Put 1');
  assert.equal(found, [...listed, 'Delete 1', 'Put 500', 'Put 1']);
});

test.run();
