/** Calls to the owner of a folder, while that folder goes away. */
import { existsSync, mkdirSync, rmSync, unlinkSync, watch, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { answerCalls, callOwner } from '../../../../src/runtime/io/index.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';

const root = temporaryFolder();

for (const name of ['short', 'long'.repeat(40)]) {
  test(`a folder that is removed gets no socket (${name.length} characters)`, async () => {
    const folder = join(root, name);
    mkdirSync(folder);
    const bell = join(folder, 'bell');
    writeFileSync(bell, '');
    const stop = answerCalls(folder, bell, () => assert.unreachable());
    const seen = new Promise((resolve) => {
      const watcher = watch(bell, () => resolve(watcher.close()));
    });
    // As `rm -r` does it: the files first, and then the folder, which must be empty.
    unlinkSync(bell);
    await seen;
    await setImmediate();
    assert.not.ok(existsSync(join(folder, 'socket')));
    rmSync(folder, { recursive: true });
    assert.is(await callOwner(root, join(root, 'absent')), null);
    stop();
  });
}

test.run();
