/** A transaction's timeout names the one thing that its callback was waiting for. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { AttemptShell } from '../../../src/protocols/transaction/attempt-shell.ts';
import type { RunningAttempt } from '../../../src/protocols/transaction/attempts.ts';
import { RunningCallbacks } from '../../../src/protocols/transaction/running-callbacks.ts';
import { messageOf } from '../../../src/runtime/base/index.ts';
import { nodeTimers } from '../../../src/runtime/io/index.ts';

const never = () => new Promise<never>(() => undefined);
const [free, locked] = [Buffer.from('free'), Buffer.from('locked')];

/** Only a read of `free` alone is answered. */
class LockedAttempt extends AttemptShell implements RunningAttempt {
  readonly unlocked = null;
  readonly readAtMs = 0;
  touched = () => new Map();
  protected readVersion = never;
  commit = never;

  protected async readMany(keys: readonly Uint8Array[]) {
    return keys.every((key) => key === free) ? [] : never();
  }

  iterate(range: { gte?: Uint8Array }) {
    return this.cursorOver(range, { open: never, track: () => undefined, check: never });
  }
}

const cases: Record<string, [(tx: LockedAttempt) => Promise<unknown>, RegExp]> = {
  get: [(tx) => tx.get(free).then(() => tx.get(locked)), /reading the key "locked"\. health/],
  getMany: [(tx) => tx.getMany([locked, free]), /reading the key "locked" and 1 more/],
  version: [(tx) => tx.versionOf(locked), /reading the key "locked"/],
  scan: [(tx) => tx.iterate({ gte: locked }).nextv(1), /Its scan from "locked" had not ended/],
  callback: [(tx) => tx.get(free).then(never), /Its callback was waiting for no read/],
};

for (const [name, [run, cause]] of Object.entries(cases)) {
  test(name, async () => {
    const due = Promise.withResolvers<() => void>();
    const after = (_: number, task: () => void) => {
      due.resolve(task);
      return { cancel: () => undefined };
    };
    const attempt = new LockedAttempt();
    const ended = new Promise((resolve) => {
      const callbacks = new RunningCallbacks({ ...nodeTimers(), after });
      callbacks.run(attempt, () => run(attempt), 1, resolve, resolve);
    });
    setImmediate(await due.promise);
    assert.match(messageOf(await ended), cause);
  });
}

test.run();
