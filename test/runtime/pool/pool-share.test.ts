/** A share of a pool: bounded by itself, and closed without an end of the others' tasks. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf } from '../../../src/runtime/base/index.ts';
import { PoolShare, type ThreadPool } from '../../../src/runtime/pool/index.ts';

/** A pool whose tasks end when the test says so. */
class PlayedPool implements ThreadPool {
  readonly queued = 0;
  readonly ends: (() => void)[] = [];

  run<T>(_task: string, argument: unknown): Promise<T> {
    return new Promise((resolve) => {
      this.ends.push(() => resolve(argument as T));
    });
  }

  async close(): Promise<void> {
    throw new RangeError('a share does not close its pool');
  }
}

test('one user is refused at its bound, and another is not', async () => {
  const pool = new PlayedPool();
  const [full, other] = [new PoolShare(pool, 2), new PoolShare(pool, 2)];
  const tasks = [full.run('a', 1), full.run('b', 2)];
  assert.is(await full.run('c', 3).catch(codeOf), 'THEMIS_OVERLOADED');
  tasks.push(other.run('d', 4));
  for (const end of pool.ends) end();
  assert.equal(await Promise.all(tasks), [1, 2, 4]);
  const next = full.run('e', 5);
  pool.ends.at(-1)?.();
  assert.is(await next, 5);
});

test('closing waits for tasks that run and refuses others', async () => {
  const pool = new PlayedPool();
  const share = new PoolShare(pool, 2);
  const order: string[] = [];
  const task = share.run('a', 1).then(() => order.push('task'));
  const closed = share.close().then(() => order.push('closed'));
  assert.is(await share.run('b', 2).catch(codeOf), 'THEMIS_CLOSED');
  pool.ends[0]?.();
  await Promise.all([task, closed]);
  assert.equal(order, ['task', 'closed']);
});

test.run();
