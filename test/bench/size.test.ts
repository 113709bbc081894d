/** The suite `size`, its records, and the counting of disk space. */
import fs from 'node:fs';
import path from 'node:path';
import { deflateRawSync } from 'node:zlib';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { diskBytes } from '../../bench/harness/index.ts';
import { renderReport, runBench } from '../../bench/main.ts';
import { checkRecord, makeRecord } from '../../bench/size/index.ts';
import { codeOfFailure, hasCode } from '../fixtures/failures.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';

const set = { records: 100, isSequential: false, isIncompressible: false };
const tiny = { suite: 'size', gigabytes: 0.0002 } as const;

test('records have 1,000 bytes, of which half or all are random', () => {
  for (const [isIncompressible, min, max] of [
    [false, 0.37, 0.45],
    [true, 0.7, 0.8],
  ] as const) {
    const texts = Array.from({ length: 100 }, (_, id) => {
      return JSON.stringify(makeRecord({ ...set, isIncompressible }, id ** 3, id ** 7));
    });
    for (const text of texts) assert.is(Buffer.byteLength(text), 1_000);
    const ratio = deflateRawSync(texts.join('')).length / 100_000;
    assert.ok(ratio > min && ratio < max, `${ratio}`);
  }
});

test('a record that is missing, foreign, stale or damaged is refused', () => {
  const record = makeRecord(set, 7, 3);
  checkRecord(set, record, 7, 2);
  const others = [makeRecord(set, 8, 3), makeRecord(set, 7, 1), { ...record, random: 'x' }];
  for (const found of [undefined, ...others]) {
    assert.throws(() => checkRecord(set, found, 7, 2), hasCode('THEMIS_ASSERTION'));
  }
});

test('hard links and holes take no disk', () => {
  const folder = temporaryFolder();
  fs.writeFileSync(path.join(folder, 'table'), Buffer.alloc(65_536, 1));
  const before = diskBytes(folder);
  fs.linkSync(path.join(folder, 'table'), path.join(folder, 'link'));
  fs.writeFileSync(path.join(folder, 'hole'), '');
  fs.truncateSync(path.join(folder, 'hole'), 2 ** 24);
  assert.ok(before > 0);
  assert.is(diskBytes(folder), before);
});

test('each engine is loaded, killed and opened, and its data is deleted', async () => {
  const dir = temporaryFolder();
  const report = await runBench({ ...tiny, dir });
  assert.equal(
    report.rows.map(({ contestant, result }) => [contestant, result.operations]),
    [
      ['themis', 200],
      ['classic-level', 200],
    ],
  );
  for (const { amounts = {} } of report.rows) {
    assert.ok((amounts['peakPerByte'] ?? 0) >= (amounts['diskPerByte'] ?? 1));
    assert.ok((amounts['killedOpenMs'] ?? 0) > 0);
  }
  assert.match(renderReport(report), /themis load +classic-level load/);
  assert.equal(fs.readdirSync(dir), []);
});

test('a kept store is not loaded again', async () => {
  const options = { ...tiny, dir: temporaryFolder(), keep: true, engines: ['classic-level'] };
  const phases = async (overwrites: number) => {
    const { rows } = await runBench({ ...options, overwrites });
    return rows.map(({ workload }) => workload);
  };
  assert.equal(await phases(2), ['load', 'overwrite']);
  assert.equal(await phases(0), ['kept']);
});

for (const options of [{ gigabytes: 1e9 }, { engines: ['oracle'] }, { engines: [] }]) {
  test(`${JSON.stringify(options)} is refused before anything is written`, async () => {
    const run = runBench({ ...tiny, dir: temporaryFolder(), ...options });
    assert.is(await codeOfFailure(run), 'THEMIS_USAGE');
  });
}

test.run();
