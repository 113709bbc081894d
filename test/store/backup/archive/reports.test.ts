/** The events, counts and problems of an archive agree with what it can restore. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { ClusterStore } from '../../../../src/cluster/member/embedded/cluster-store.ts';
import { limits } from '../../../../src/runtime/config/index.ts';
import { restoreKey } from '../../../../src/store/contract/index.ts';
import type { PlainStore } from '../../../../src/store/core/plain/plain-store.ts';
import { bytes, codeFrom, inFolder, Stepped, stateAt } from './archived.ts';

const longMs = 4 * limits.archiveGapMs;

function gapsOf({ archiver, events }: Stepped) {
  const gaps = events.all.filter(({ event }) => event === 'archive gap');
  assert.is(archiver.metrics().read('themis_archive_gaps_total').series[0]?.value, gaps.length);
  return gaps.map(({ details }) => details);
}

for (const cause of ['a pause', 'a kill', 'a step of the clock'] as const) {
  test(`the gap after ${cause} is counted once, with its times`, () =>
    inFolder(async (at) => {
      const archive = at('archive');
      const openAt = (nowMs?: number) => Stepped.open(at('db'), { archive }, {}, nowMs);
      let stepped = await openAt();
      try {
        await stepped.step(longMs);
        assert.equal(gapsOf(stepped), [], 'an idle time is no gap');
        const fromMs = Number(stepped.archiver.status().archivedMs);
        const toMs = stepped.time.nowMs + longMs;
        await stepped.store.put(bytes('n'), bytes('1'));
        if (cause === 'a kill') {
          await stepped.archiver.abort();
          await stepped.store.close();
          stepped = await openAt(toMs);
        } else if (cause === 'a pause') await stepped.step(longMs);
        else {
          stepped.time.wrongMs = longMs;
          await stepped.step(0);
        }
        const laterMs = (await stepped.step()) + stepped.time.wrongMs;
        assert.equal(gapsOf(stepped), [{ fromMs, toMs }]);
        assert.is(await codeFrom(stateAt(archive, toMs - longMs / 2)), 'THEMIS_ARCHIVE_SPAN');
        await stepped.close();
        stepped = await openAt(laterMs + longMs);
        assert.equal(gapsOf(stepped), [], 'the next writer does not repeat it');
      } finally {
        await stepped.close();
      }
    }));
}

test('the archive never calls a finished restore unfinished', () =>
  inFolder(async (at) => {
    const stepped = await Stepped.open(at('db'), { archive: at('archive') });
    const { store, archiver } = stepped;
    try {
      const record = { source: 'backup', startedMs: 0, entries: 0, isRange: false };
      await store.put(restoreKey, bytes(JSON.stringify(record)));
      await stepped.step(2 * limits.archiveLagMsMax);
      await store.write([{ type: 'del', key: restoreKey }]);
      assert.match(archiver.status().problem ?? '', /no restore point during the restore/);
      const states = new Set<string>();
      const shipped = stepped.step();
      while (!states.has('shipping')) {
        states.add(archiver.status().state);
        await new Promise(setImmediate);
      }
      await shipped;
      assert.equal([...states], ['failing', 'starting', 'shipping']);
    } finally {
      await stepped.close();
    }
  }));

for (const options of [{}, { replicas: 3 }]) {
  test(`a store whose archive holds its writes is failed: ${JSON.stringify(options)}`, () =>
    inFolder(async (at) => {
      const archive = { archive: at('archive'), restore: 'if-missing' } as const;
      const stepped = await Stepped.open(at('db'), archive, options);
      const store = stepped.store as PlainStore | ClusterStore;
      store.archive.running = stepped.archiver;
      try {
        stepped.time.nowMs += 2 * limits.archivePauseMs;
        stepped.time.tick();
        assert.is(store.health().verdict, 'failed');
        assert.match(store.health().sentence, 'No write is accepted');
        await stepped.step();
        await stepped.step();
        assert.is(store.health().verdict, 'healthy');
      } finally {
        await stepped.close();
      }
    }));
}

test.run();
