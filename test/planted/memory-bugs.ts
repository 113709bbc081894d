/** Bugs in the bounds of memory: slices of the pool, buffers of watches, and bursts of answers. */
import type { PlantedBug } from './run-planted.ts';

const watches = 'test/store/watch/watch-memory.test.ts';
const reader = 'src/store/watch/shared-reader.ts';
const anySpeed = 'watches within one bound get each commit once, at any positions and speeds';

export const memoryBugs: readonly PlantedBug[] = [
  {
    name: 'the recent commits of watches are slices of the pool',
    file: 'src/store/core/shard/store-changes.ts',
    find: 'unpooled(views)',
    replace: 'Buffer.concat(views)',
    test: 'test/promises/memory.test.ts',
    filter: 'a commit beside a watch keeps no block',
    expects: 'a commit beside a watch keeps no block of other bytes',
  },
  {
    name: 'the buffers of watches are never shortened',
    file: 'src/store/watch/watch-memory.ts',
    find: 'buffer.shorten(keptBytes)',
    replace: 'void keptBytes',
    test: watches,
    expects: 'watches that stop reading keep within the bound',
  },
  {
    name: 'a shortened watch skips its discarded commits',
    file: 'src/store/watch/subscription.ts',
    find: 'after: commit.version - 1',
    replace: 'after: commit.version',
    test: watches,
    expects: anySpeed,
  },
  {
    name: 'a watch that was shortened within a page goes on after that page',
    file: reader,
    find: 'if (isServed(subscription))',
    replace: 'if (true)',
    test: watches,
    expects: anySpeed,
  },
  {
    name: 'a watch takes its commit before it has the memory of the answer',
    file: 'src/store/watch/change-stream.ts',
    find: 'this.#askRoom(this.#options.reserve)',
    replace: 'void 0',
    test: watches,
    expects: 'a watch that waits for the memory of its answer holds no commit meanwhile',
  },
  {
    name: 'all long answers are under way at once',
    file: 'src/network/frames/outbox.ts',
    find: '> limits.interleavedBytesMax',
    replace: '> Infinity',
    test: 'test/network/frames/calls.test.ts',
    expects: 'a burst of long answers arrives in the memory of a few',
  },
  {
    name: 'a node begins a burst of long reads at once',
    file: 'src/network/session/node-server/session-answers.ts',
    find: 'body.varint() > 1',
    replace: 'false',
    test: 'test/network/session/node-server/read-window.test.ts',
    expects: 'a burst of long answers takes bounded memory',
  },
];
