/** The erasure suite without its program in C++; long-suites.ts compiles and runs that. */
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  addonPeers,
  loadCodec,
  parseFigure,
  runErasureSuite,
  wasmPeers,
} from '../../bench/erasure/index.ts';
import { packageFolder } from '../../src/runtime/io/index.ts';
import { hasCode } from '../fixtures/failures.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';

const folder = temporaryFolder();

test('without a compiler the suite says so, and measures in Node', async () => {
  const before = process.env['CXX'];
  process.env['CXX'] = path.join(folder, 'absent');
  try {
    const { rows, notes } = await runErasureSuite({
      ...{ folder, rounds: 1, sampleMs: 0.1, coldMiB: 16, workloads: ['calls'], withPeers: false },
      progress: () => undefined,
    });
    assert.match(notes[0] ?? '', 'no C++ compiler');
    assert.ok(rows.length > 0 && rows.every((row) => row.result.perSecond > 0));
  } finally {
    if (before === undefined) delete process.env['CXX'];
    else process.env['CXX'] = before;
  }
});

test('every package has an adapter; one that does not load is skipped with a reason', async () => {
  for (const adapter of [...addonPeers, ...wasmPeers]) {
    const file = path.join(packageFolder, 'bench', 'peers', `${adapter}.mjs`);
    assert.ok(fs.existsSync(file), adapter);
  }
  const sources = [
    ['missing', `import 'no-such-package-at-all';`, /not installed/],
    ['broken', `throw new TypeError('wrong ABI');`, /wrong ABI/],
    ['other', 'export const name = 1;', /no adapter/],
  ] as const;
  for (const [name, source, reason] of sources) {
    fs.writeFileSync(path.join(folder, `${name}.mjs`), source);
    const loaded = await loadCodec(name, folder);
    assert.match(loaded.kind === 'skipped' ? loaded.reason : 'loaded', reason);
    assert.match(loaded.kind === 'skipped' ? loaded.reason : 'loaded', 'npm run bench:peers');
  }
});

test('a line that is no figure is refused', () => {
  for (const line of ['{}', '[]', '{"operation":"encode","samples":[]}']) {
    assert.throws(() => parseFigure(line), hasCode('THEMIS_TASK_FAILED'), line);
  }
});

test.run();
