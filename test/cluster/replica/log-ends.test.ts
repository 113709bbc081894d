/** Ends of logs that are written down at a close hold for that start of that node only. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { endsAfter, readLogEnds, writeLogEnds } from '../../../src/cluster/replica/log-ends.ts';
import { portableKernel as kernel } from '../../../src/runtime/kernel/index.ts';
import { MemoryFileSystem } from '../../doubles/index.ts';

const start = { clusterId: new Uint8Array(16).fill(9), node: 2, incarnation: 3, boot: 70 };
const otherId = new Uint8Array(16);
const ends = [
  { ballot: 2 ** 45, index: 12 },
  { ballot: 0, index: 0 },
];

test('they are read for the start that they are about, and for none that is not', () => {
  const ports = { fileSystem: new MemoryFileSystem(), kernel };
  assert.is(readLogEnds(ports, '/', start), null);
  writeLogEnds(ports, '/', start, ends);
  assert.equal(readLogEnds(ports, '/', start), ends);
  assert.equal(readLogEnds(ports, '/', { ...start, boot: 69 }), ends, 'nobody heard of boot 70');
  for (const other of [{ boot: 71 }, { incarnation: 4 }, { node: 1 }, { clusterId: otherId }]) {
    assert.is(readLogEnds(ports, '/', { ...start, ...other }), null, JSON.stringify(other));
  }
});

test('of more groups than the file has room for, the first ones are kept', () => {
  const ports = { fileSystem: new MemoryFileSystem(), kernel };
  const many = Array.from({ length: 1_025 }, (_, index) => ({ ballot: 1, index }));
  writeLogEnds(ports, '/', start, many);
  assert.equal(readLogEnds(ports, '/', start), many.slice(0, 252));
});

test('the ballot decides before the index', () => {
  assert.ok(endsAfter({ ballot: 2, index: 1 }, { ballot: 1, index: 9 }));
  assert.ok(endsAfter({ ballot: 2, index: 2 }, { ballot: 2, index: 1 }));
  assert.not(endsAfter({ ballot: 2, index: 2 }, { ballot: 2, index: 2 }));
});

test.run();
