/** The keys, ranges and shared names that the rows find in the calls that wire.txt records. */
import { readFileSync } from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { methodOf, type methods, targetsOf } from '../../../src/network/session/calls/table.ts';
import { isThemisError, must } from '../../../src/runtime/base/index.ts';
import { bodyReader } from '../../../src/runtime/codec/index.ts';
import { shown } from './recorded-ends.ts';

const wire = new URL('wire.txt', import.meta.url);

/** The distinct targets in all recorded calls, by row. */
function recordedTargets(): Record<string, string> {
  const found = new Map<string, Set<string>>();
  for (const [, number, hex = ''] of readFileSync(wire, 'utf8').matchAll(/^> (\d+) ?(\w*)$/gm)) {
    const method = must(methodOf(Number(number)), 'the call has a row');
    const body = bodyReader(Buffer.from(hex, 'hex'));
    for (const target of targetsOf(method, body)) {
      const { kind, ...what } = target;
      const text = `${'name' in target ? `${kind}:` : ''}${shown(Object.values(what)[0])}`;
      found.set(method.name, (found.get(method.name) ?? new Set()).add(text));
    }
    assert.is(body.at, 0, 'the handler can still read the arguments');
  }
  return Object.fromEntries([...found].map(([name, texts]) => [name, [...texts].join(' ')]));
}

const expected: Partial<Record<keyof typeof methods, string>> = {
  get: '<a> <none> <empty>',
  getMany: '<a> <none> <empty>',
  stat: '<a> <none>',
  openCursor: '{gt:<a> isInternal:true lte:<z>} {gte:<a> lt:<z> reverse:true} {keysOnly:true}',
  nextEntries: '<b>',
  space: '{gte:<a> lt:<z>} {}',
  version: '{gte:<a> lt:<z> reverse:true} {}',
  changes: '{gte:<b>}',
  areGone: '{gte:<a> lt:<z> reverse:true} <a> <none> <empty>',
  nextChanges: '{} {gte:<a>}',
  history: '{gte:<a> lt:<z> reverse:true}',
  attachSession: 'writeSession:200',
  writeInSession: 'writeSession:200 <a> <b>',
  writeValuesInSession: 'writeSession:200 <a> <c> manifest:<manifest>',
  clearUpTo: '{gte:<a> lt:<z> reverse:true} <a> <none> <empty>',
  recordClear: '{gte:<a> lt:<z> reverse:true}',
  slotEntries: '{gt:<a>}',
  clearSlots: '{gt:<a>}',
  trackReads: '<a> <none> <empty> {gte:<a>}',
  takeTurn: '<a>',
  leaveTurn: 'ticket:6',
  checkTracked: '<a> {gte:<a>}',
  prepareTracked: 'transaction:"a" <a> {gte:<a>} <b> ticket:6',
  decideCommit: 'transaction:"a"',
  stageCommit: 'transaction:"a"',
  forgetCommit: 'transaction:"a"',
  areCommitted: 'transaction:"a" transaction:"b"',
  areStaged: 'transaction:"a" transaction:"b"',
  finishCommits: 'transaction:"a" transaction:"b"',
  askVoter: 'transaction:"a"',
  unfinishedCommits: '{}',
  resolveCommit: 'transaction:"a"',
  commit:
    'transaction:"a" <a> {gte:<a>} <b> ticket:6 transaction:"b" <c> manifest:<manifest> transaction:"d"',
  commitUnderBallot: 'transaction:"c" <a> {gte:<a>} <b> ticket:6',
  commitOutcome: 'transaction:"a" transaction:"b"',
  openCut: '{} {gte:<a> lt:<z> reverse:true}',
  readCut: '<a> <none> <empty>',
  cursorInCut: '{gte:<a> lt:<z> reverse:true}',
  lease: 'lease:undefined',
  leaseStatus: 'lease:"job"',
  continueValue: 'manifest:<begun>',
  keepValues: 'manifest:<a> manifest:<none> manifest:<empty>',
  abandonValue: 'manifest:<manifest>',
  readValue: 'manifest:<manifest>',
  findFragments: 'manifest:<a> manifest:<none> manifest:<empty>',
  verifyFragments: 'manifest:<manifest>',
  put: '<a>',
  delete: '<a>',
  write: '<a> <b>',
  has: '<a> <none> <empty>',
  clear: '{gte:<a> lt:<z> reverse:true} {}',
  writeStream: '<a>',
  writeValue: '<a>',
  restoreValue: '<a>',
  openValue: '<a>',
  openBlob: 'manifest:<manifest>',
  repair: '<a>',
  holdLocalTurn: '<a>',
  holdTurn: '<a> {gte:<a>}',
  trackScan: '{gte:<a> lt:<z> reverse:true}',
  confirmTracked: '<a> {gte:<a>}',
  commitAtOwner: 'transaction:"" <a> {gte:<a>} <b> ticket:6',
  outlastExpiries: '{gte:<a>}',
  commitForVersion: 'transaction:"a" <a> {gte:<a>} <b> ticket:6 transaction:"b"',
  join: '{gte:<a> lt:<z>} {gte:<r> lt:<s>} <a>',
  readKey: '<key>',
  readKeys: '<a> <none> <empty>',
  scanShards: '{gte:<a> lt:<z> reverse:true}',
  joinShards: '{gte:<a> lt:<z> reverse:true} {gte:<r> lt:<s>} <a>',
  keyOfValue: 'manifest:<manifest>',
  command: 'writeSession:200 transaction:"a" <c> <a> <b> <n> <d> <e> <r>',
  commandAtOwner: '<c> <a> <b> <n> <d> <e> <r>',
};

test('a row lists the keys, ranges and shared names in its arguments', () => {
  assert.equal(recordedTargets(), expected);
});

test('reads that name their own versions are refused, since no leader would validate them', () => {
  const body = bodyReader(Buffer.from('8201010161c80101016100c901', 'hex'));
  const refused = (error: unknown) => isThemisError(error, 'THEMIS_MESSAGE_INVALID');
  assert.throws(() => targetsOf(must(methodOf(121), 'it has a row'), body), refused);
});

test.run();
