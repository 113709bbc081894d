/** A kill during the very first open leaves a folder that the next open completes. */
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open } from '../../src/index.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';

type Rest = (folder: string) => void;

const remove = (...path: string[]) => rmSync(join(...path), { recursive: true });

/** State and log are made side by side, so either may have come further. */
const states: Record<string, Rest> = {
  'no state': (folder) => remove(folder, 'state'),
  'a state without CURRENT': (folder) => remove(folder, 'state', 'CURRENT'),
  'a state without its first record': (folder) => {
    const logs = readdirSync(join(folder, 'state')).filter((name) => name.endsWith('.log'));
    for (const name of logs) writeFileSync(join(folder, 'state', name), '');
  },
};

const logs: Record<string, Rest> = {
  'no log': () => undefined,
  'a log without segments': (folder) => mkdirSync(join(folder, 'log')),
};

for (const [state, leaveState] of Object.entries(states)) {
  for (const [log, leaveLog] of Object.entries(logs)) {
    test(`${state}, and ${log}`, async () => {
      const folder = join(temporaryFolder(), 'store');
      await (await open(folder)).close();
      for (const name of ['log', 'superblock']) remove(folder, name);
      leaveState(folder);
      leaveLog(folder);
      const db = await open(folder);
      await db.put('key', 'value');
      await db.close();
      await db.open();
      assert.is(await db.get('key'), 'value');
      await db.close();
    });
  }
}

test.run();
