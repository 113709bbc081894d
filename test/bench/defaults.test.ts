/** The suite `defaults`: its values, and a run of each operation with tiny stores. */
import fs from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { createCodec } from '../../bench/defaults/index.ts';
import { runBench } from '../../bench/main.ts';
import { codeOfFailure } from '../fixtures/failures.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';

const dir = temporaryFolder();
const tiny = { suite: 'defaults', dir, quick: true, seconds: 0.02, keys: 300 } as const;

test('values have 100 bytes in each encoding, and belong to one key', () => {
  for (const encoding of ['string', 'json', 'buffer'] as const) {
    const codec = createCodec(encoding);
    for (const number of [0, 2_999_999]) {
      const value = codec.value(number);
      const encoded = encoding === 'json' ? JSON.stringify(value) : (value as string | Buffer);
      assert.is(Buffer.byteLength(encoded), 100);
      assert.ok(codec.belongs(value, number, codec.key(number)));
      assert.not(codec.belongs(value, 7, codec.key(7)));
      assert.not(codec.belongs(undefined, number, codec.key(number)));
    }
  }
});

test('Themis runs every operation, and classic-level those that it has', async () => {
  const workload = ['strings', 'json/scan-100', 'transfers', 'writes'];
  const { rows } = await runBench({ ...tiny, workload, peers: ['classic-level', 'themis-inline'] });
  const measured = (name: string): string[] => {
    return rows.flatMap((row) => (row.contestant === name ? row.workload : []));
  };
  const reads = [
    ...['strings/get', 'strings/get', 'strings/getsync', 'strings/scan-100'],
    ...['strings/iterate-100', 'strings/scan-10', 'json/scan-100'],
  ];
  const transfers = ['transfers/transfer', 'transfers/transfer'];
  assert.equal(measured('themis'), [...reads, ...transfers, 'writes/put', 'writes/put']);
  assert.equal(measured('classic-level'), [...reads, 'writes/put']);
  assert.equal(measured('themis-inline'), ['writes/put']);
  assert.equal(fs.readdirSync(dir), []);
});

test('YCSB runs A to F on one store, with the inserts last', async () => {
  const { rows } = await runBench({ ...tiny, workload: ['ycsb'], peers: ['none'] });
  assert.is(rows.map(({ workload }) => workload.replace('ycsb/', '')).join(''), 'abcfde');
});

test('an unknown measurement is refused as usage', async () => {
  assert.is(await codeOfFailure(runBench({ ...tiny, workload: ['json/put'] })), 'THEMIS_USAGE');
});

test.run();
