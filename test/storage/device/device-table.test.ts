/** The table of devices. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { viewOf } from '../../../src/runtime/base/index.ts';
import {
  type DeviceTable,
  encodeTable,
  readTable,
  writeTable,
} from '../../../src/storage/device/device-table.ts';
import { MemoryFileSystem } from '../../doubles/index.ts';
import { codeThrown } from '../../fixtures/failures.ts';
import * as fc from '../../fixtures/properties.ts';
import { clusterId, kernel, nodeId } from './device-fixture.ts';

const row = fc.record({
  number: fc.nat(2 ** 24),
  role: fc.constantFrom('active' as const, 'spare' as const, 'replaced' as const),
  isRebuilding: fc.boolean(),
  generation: fc.maxSafeNat(),
  deviceId: fc.uint8Array({ minLength: 16, maxLength: 16 }),
  path: fc.string({ unit: 'grapheme', maxLength: 300 }).map((name) => `/${name}`),
});
const tables = fc
  .record({
    generation: fc.maxSafeNat(),
    nextNumber: fc.nat(2 ** 24),
    redundancy: fc.string(),
    rows: fc.array(row),
  })
  .map(({ generation, nextNumber, redundancy, rows }): DeviceTable => {
    return {
      clusterId,
      nodeId,
      generation,
      nextNumber,
      redundancy,
      rows: rows.map((one) => ({ ...one })),
    };
  });

test('any table is read as it was written', async () => {
  await fc.assert(
    fc.property(tables, (table) => {
      const fs = new MemoryFileSystem();
      writeTable(fs, '', kernel, table);
      assert.equal(readTable(fs, '', kernel), { kind: 'valid', value: table, repaired: false });
    }),
  );
});

test('devices inside the data folder are found where that is now, others where they were', () => {
  const fs = new MemoryFileSystem();
  fs.makeDirectory('/data');
  const row = {
    role: 'active' as const,
    isRebuilding: false,
    generation: 1,
    deviceId: new Uint8Array(16),
  };
  const paths = ['/data/device-0', '/data/a/b', '/database', '/mnt/data/x'];
  const rows = paths.map((path, number) => ({ ...row, number, path }));
  writeTable(fs, '/data', kernel, {
    clusterId,
    nodeId,
    generation: 1,
    nextNumber: 4,
    redundancy: '',
    rows,
  });
  fs.rename('/data', '/moved');
  const read = readTable(fs, '/moved', kernel);
  assert.equal(read.kind === 'valid' ? read.value.rows.map(({ path }) => path) : [], [
    '/moved/device-0',
    '/moved/a/b',
    '/database',
    '/mnt/data/x',
  ]);
});

test('the first release reads rebuilding where this one writes it', () => {
  const row = { role: 'active' as const, isRebuilding: true, generation: 1, path: '/mnt/a' };
  const rows = [{ ...row, number: 0, deviceId: new Uint8Array(16) }];
  const copy = encodeTable(kernel, {
    clusterId,
    nodeId,
    generation: 1,
    nextNumber: 1,
    redundancy: '',
    rows,
  });
  assert.is(copy[64 + 5], 1);
});

test('one bit flipped in any sector is repaired; other lengths are damage', () => {
  const rows = Array.from({ length: 100 }, (_, number) => ({
    number,
    role: 'active' as const,
    isRebuilding: false,
    generation: 3,
    deviceId: new Uint8Array(16).fill(number),
    path: `/devices/${'x'.repeat(number)}`,
  }));
  const table: DeviceTable = {
    clusterId,
    nodeId,
    generation: 3,
    nextNumber: 100,
    redundancy: '',
    rows,
  };
  const fs = new MemoryFileSystem();
  writeTable(fs, '', kernel, table);
  const bytes = fs.bytesOf('/devices').length;
  assert.ok(bytes > 8_192);
  for (let at = 5; at < bytes; at += 512) {
    const state = fs.clone();
    state.flipBit('/devices', at, at % 8);
    assert.equal(readTable(state, '', kernel), { kind: 'valid', value: table, repaired: true });
  }
  const handle = fs.open('/devices', { access: 'read-write' });
  for (const length of [bytes - 4_096, 4_096, 100, 0]) {
    handle.truncate(length);
    assert.is(readTable(fs, '', kernel).kind, 'damaged', `${length} bytes`);
  }
});

test('a later version is refused', () => {
  const fs = new MemoryFileSystem();
  const table: DeviceTable = {
    clusterId,
    nodeId,
    generation: 1,
    nextNumber: 1,
    redundancy: '',
    rows: [],
  };
  writeTable(fs, '', kernel, table);
  const copy = encodeTable(kernel, table);
  viewOf(copy).setUint32(8, 2, true);
  viewOf(copy).setUint32(4_092, kernel.crc32c(copy, 0, 4_092, 0), true);
  for (const at of [0, 4_096]) fs.overwrite('/devices', copy, at);
  assert.is(
    codeThrown(() => readTable(fs, '', kernel)),
    'THEMIS_FORMAT_NEWER',
  );
});

test.run();
