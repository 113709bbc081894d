/** A folder of objects on a thread answers like one on the event loop, and does not wait for it. */
import { existsSync } from 'node:fs';
import { setImmediate } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf } from '../../../src/runtime/base/index.ts';
import { objectFolder } from '../../../src/runtime/io/index.ts';
import { folderOnThread } from '../../../src/runtime/pool/index.ts';
import { bytes, inFolder } from '../../store/backup/archive/archived.ts';

const hangMs = 30_000;

for (const folderAt of [objectFolder, folderOnThread]) {
  test(`${folderAt.name}: calls take effect in their order, also after one has failed`, () =>
    inFolder(async (at) => {
      const objects = folderAt(at('objects'));
      const [unmounted, ...answers] = await Promise.all([
        objects.create('log/1', bytes('no root yet')).then(String, codeOf),
        objects.create('a', bytes('(view)').subarray(1, -1)),
        objects.create('a', bytes('taken')),
        objects.get('a'),
        objects.list(''),
        objects.remove('a'),
        objects.has('a'),
        objects.get('a'),
      ]);
      assert.is(unmounted, 'ENOENT');
      assert.equal(answers, [true, false, bytes('view'), ['a', 'partial'], undefined, false, null]);
    }));
}

test('objects are written while the event loop is blocked', () =>
  inFolder(async (at) => {
    const objects = folderOnThread(at('objects'));
    await objects.create('top', bytes(''));
    const creating = [...'12345678'].map((name) => objects.create(`log/${name}`, bytes(name)));
    await setImmediate();
    const endMs = performance.now() + hangMs;
    while (!existsSync(at('objects/log/8'))) assert.ok(performance.now() < endMs, 'they wait');
    assert.equal(await Promise.all(creating), Array(8).fill(true));
  }));

test.run();
