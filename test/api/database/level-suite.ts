/** Runs abstract-level's own compliance suite, which is written for tape and prints TAP. */
import { rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type { Themis, ThemisOptions } from '../../../src/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';

interface Tape {
  (name: string, body: (t: TapeTest) => unknown): void;
  onFinish(done: () => void): void;
}

interface TapeTest {
  teardown(task: () => Promise<void>): void;
}

/** `create` makes a database that is opened by itself, and may use the folder. */
export function runLevelSuite(
  create: (folder: string, options: ThemisOptions | undefined) => Themis,
): void {
  const require = createRequire(import.meta.url);
  const tape = require('tape') as Tape;
  const suite = require('abstract-level/test/index.js') as (options: {
    test: unknown;
    factory: (options?: ThemisOptions) => Themis;
  }) => void;
  const root = temporaryFolder();
  let folders = 0;
  let created: Themis[] = [];

  async function closeCreated(): Promise<void> {
    const left = created.filter((db) => db.status === 'open' || db.status === 'opening');
    for (const db of left) {
      // One that its test made fail cannot be closed, and has nothing to let go of.
      await db.close().catch(() => undefined);
    }
  }

  /** Some tests leave databases open, each with its threads: they are closed behind the test. */
  function test(name: string, body: (t: TapeTest) => unknown): void {
    tape(name, (t) => {
      created = [];
      // What is set up for several tests is torn down by the last of them; a few tests reopen a
      // sublevel whenever it is closed.
      if (!/set ?up|on clos(ed|ing) event/i.test(name)) t.teardown(closeCreated);
      return body(t);
    });
  }

  suite({
    test: Object.assign(test, tape),
    factory: (options) => {
      const db = create(join(root, String(folders++)), options);
      created.push(db);
      return db;
    },
  });
  tape.onFinish(() => rmSync(root, { recursive: true, force: true }));
}
