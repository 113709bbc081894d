/** A process whose working directory is removed, as by a deploy that prunes old releases. */
// own process: idle threads of other tests would spare the open its new ones
import { mkdirSync, rmdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open } from '../../../src/index.ts';
import { messageOf } from '../../../src/runtime/base/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';

const cause = 'The working directory of the process was removed';

for (const replicas of [undefined, 3] as const) {
  test(`health and a failed open name the cause: ${replicas ?? 'no'} replicas`, async () => {
    const [before, root] = [process.cwd(), temporaryFolder()];
    const options = { segmentBytes: 1 << 20, ...(replicas && { replicas }) };
    const db = await open(join(root, 'store'), options);
    const release = join(root, 'release');
    mkdirSync(release);
    process.chdir(release);
    process.cwd();
    rmdirSync(release);
    try {
      assert.match((await db.health()).sentence, cause);
      assert.match(await open(join(root, 'other'), { replicas: 1 }).then(String, messageOf), cause);
    } finally {
      process.chdir(before);
    }
    assert.is((await db.health()).verdict, 'healthy');
    await db.close();
  });
}

test.run();
