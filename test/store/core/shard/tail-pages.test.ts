/** The commands that a store keeps in memory for its archive. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { MiB, must } from '../../../../src/runtime/base/index.ts';
import { limits } from '../../../../src/runtime/config/index.ts';
import { commandOf } from '../../../../src/store/backup/archive/sorted-runs.ts';
import { TailPages } from '../../../../src/store/core/shard/tail-pages.ts';
import { ChangePageBuilder, commitsOf } from '../../../../src/store/watch/index.ts';

const range = { lt: Buffer.from('x') };

/** Each value is filled with the low byte of its version. */
class Log {
  version = 0;
  after = 0;
  readonly ring = new Uint8Array(4 * MiB);
  readonly tail = new TailPages(this.ring, range, 0);
  readonly buffers = new Set<ArrayBufferLike>();
  #page = new ChangePageBuilder(range, 0).build(null);

  put(key: string, bytes: number): void {
    const value = Buffer.alloc(bytes, ++this.version);
    const command = commandOf([{ type: 'put', key: Buffer.from(key), value }]);
    this.ring.set(command, 40);
    this.tail.add(40, command.length);
  }

  /** The versions up to the end; null if the next one is not in memory. */
  read(): number[] | null {
    const versions: number[] = [];
    while (this.after < this.version) {
      const spent = this.#page;
      this.#page = new ChangePageBuilder(range, 0).build(null);
      const page = this.tail.take(this.after, spent);
      if (page === null) return null;
      for (const { version, changes } of commitsOf(page)) {
        const change = must(changes[0], 'a command has an operation');
        assert.ok(change.kind === 'put' && change.value.at(-1) === version % 256);
        if (version > this.after) versions.push(version);
      }
      this.buffers.add(page.memory.buffer);
      [this.#page, this.after] = [page, page.upTo];
    }
    return versions;
  }
}

test('pages have each command of the range once, and use their memory again', () => {
  const log = new Log();
  for (let round = 0; round < 10; round++) {
    const expected: number[] = [];
    for (let at = 0; at < 10_000; at++) {
      log.put(at % 7 === 0 ? 'z' : 'k', at % 1_000 === 1 ? 30_001 : 1 + (at % 9));
      if (at % 7 !== 0) expected.push(log.version);
    }
    assert.equal(log.read(), expected);
  }
  assert.ok(log.buffers.size <= 4, `${log.buffers.size} buffers`);
  log.put('k', 3 * MiB);
  assert.equal(log.read(), [log.version]);
});

test('a reader that lags finds the newest commands, and an absent one is given up', () => {
  const log = new Log();
  const fill = (): void => {
    for (let bytes = 0; bytes < limits.archiveTailBytes; bytes += MiB / 2) log.put('k', MiB / 2);
  };
  log.put('k', 1);
  for (let at = 0; at < 60; at++) log.put('k', MiB / 2);
  assert.is(log.read(), null);
  assert.not.ok(log.tail.isAbandoned);
  log.after = log.version - 2;
  assert.equal(log.read(), [log.version - 1, log.version]);
  fill();
  fill();
  assert.ok(log.tail.isAbandoned);
});

test.run();
