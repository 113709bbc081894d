/** A store whose folder is taken away while it is open stops acknowledging writes. */
// real-time: it moves a real folder under the log thread
import { cpSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open } from '../../../src/index.ts';
import { codeOf } from '../../../src/runtime/base/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';

const options = { segmentBytes: 1 << 20 };

for (const how of ['removed', 'renamed', 'replaced by a copy'] as const) {
  test(`the log fails when its folder was ${how}, and makes no file elsewhere`, async () => {
    const root = temporaryFolder();
    const [data, copy, old] = [join(root, 'data'), join(root, 'copy'), join(root, 'old')];
    await (await open(data, options)).close();
    cpSync(data, copy, { recursive: true });
    const segments = readdirSync(join(copy, 'log'));
    const db = await open(data, options);
    if (how === 'removed') rmSync(data, { recursive: true });
    else renameSync(data, old);
    if (how === 'replaced by a copy') renameSync(copy, data);
    let [written, failure]: [number, unknown] = [0, undefined];
    while (failure === undefined && written < 5_000) {
      failure = await db.put(`key${written}`, 'value').then(() => void written++, codeOf);
    }
    assert.is(failure, 'THEMIS_LOG_FAILED');
    await db.close().catch(codeOf);
    if (how === 'removed') return;
    if (how !== 'renamed') assert.equal(readdirSync(join(data, 'log')), segments);
    const moved = await open(old, options);
    assert.is((await moved.keys().all()).length, written);
    await moved.close();
  });
}

test.run();
