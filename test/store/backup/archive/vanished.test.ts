/** Objects vanish from an archive: its writer notices, says so, and writes a new base. */
import { cpSync, existsSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open } from '../../../../src/api/database/index.ts';
import { startNode } from '../../../../src/api/server/index.ts';
import { codeOf, messageOf } from '../../../../src/runtime/base/index.ts';
import { limits } from '../../../../src/runtime/config/index.ts';
import { EventLog } from '../../../../src/runtime/events/index.ts';
import {
  keepProcessAlive,
  nodeClock,
  nodeTimers,
  systemRandom,
} from '../../../../src/runtime/io/index.ts';
import { Archiver } from '../../../../src/store/backup/index.ts';
import { bytes, codeFrom, inFolder, optionsFor, Stepped, small, stateAt } from './archived.ts';

function remove(folder: string, from: number, to?: number): void {
  for (const name of readdirSync(folder).sort().slice(from, to)) rmSync(`${folder}/${name}`);
}

const losses: Record<string, (archive: string) => void> = {
  'the newest segments': (archive) => remove(`${archive}/log/000000000`, -3),
  'a segment in the middle': (archive) => remove(`${archive}/log/000000000`, -4, -3),
  'the whole log': (archive) => remove(`${archive}/log/000000000`, 0),
  'the base': (archive) => remove(`${archive}/bases`, 0),
  'the log and the base': (archive) => {
    for (const folder of ['log/000000000', 'bases', 'parts']) remove(`${archive}/${folder}`, 0);
  },
  'a part of the base': (archive) => remove(`${archive}/parts`, -1),
};

async function write(stepped: Stepped, values: string, stepMs?: number): Promise<void> {
  for (const value of values) {
    await stepped.store.put(bytes('n'), bytes(value));
    await stepped.step(stepMs);
    await stepped.archiver.job;
  }
}

async function written(folder: string, archive: string): Promise<Stepped> {
  const db = await open(folder, small);
  await db.put('n', 'in the base');
  await db.close();
  const stepped = await Stepped.open(folder, { archive });
  await write(stepped, '123');
  return stepped;
}

/** Only the gaps that needed a new base: the long steps of these tests leave others. */
const gapsOf = ({ events }: Stepped) =>
  events.all.filter(({ event, details }) => event === 'archive gap' && !('toMs' in details));

for (const [what, lose] of Object.entries(losses)) {
  test(`a running writer gets over the loss of ${what}`, () =>
    inFolder(async (at) => {
      const archive = at('archive');
      const stepped = await written(at('db'), archive);
      try {
        lose(archive);
        await write(stepped, '4');
        await write(stepped, '567', 10_000);
        assert.equal(await stateAt(archive, null), { n: '7' });
        assert.is(gapsOf(stepped).length, 1);
        const { state, problem } = stepped.archiver.status();
        assert.equal([state, problem], ['shipping', null]);
      } finally {
        await stepped.close();
      }
    }));

  test(`a store that is only opened and closed gets over the loss of ${what}`, () =>
    inFolder(async (at) => {
      const archive = at('archive');
      const first = await written(at('db'), archive);
      await first.close();
      lose(archive);
      const second = await Stepped.open(at('db'), { archive }, {}, first.time.nowMs + 1_000);
      await second.close();
      // The store's own log still has the end.
      assert.is(gapsOf(second).length, what === 'the newest segments' ? 0 : 1);
      assert.equal(await stateAt(archive, null), { n: '3' });
    }));
}

for (const later of ['', '6']) {
  test(`close mends an archive that became an older copy ${later.length} writes ago`, () =>
    inFolder(async (at) => {
      const archive = at('archive');
      const stepped = await written(at('db'), archive);
      cpSync(archive, at('older'), { recursive: true });
      await write(stepped, '45');
      rmSync(archive, { recursive: true });
      renameSync(at('older'), archive);
      await write(stepped, later);
      await stepped.close();
      assert.equal(await stateAt(archive, null), { n: later || '5' });
    }));
}

test('until the new base is there, the lag is that of the last whole moment', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    const stepped = await written(at('db'), archive);
    const { time } = stepped;
    const clock = { wallMs: () => time.nowMs, monotonicMs: () => time.nowMs };
    const deps = {
      clock,
      timers: nodeTimers(),
      random: systemRandom(),
      keepAlive: keepProcessAlive,
    };
    const standby = await Archiver.of(at('db'), { archive }, deps);
    const requireSameAtStandby = (): void => {
      const status = stepped.archiver.status();
      standby?.observe([{ phase: 'ready', archive: status }]);
      assert.equal(standby?.status(), { ...status, state: 'standby', problem: null });
    };
    standby?.start({
      events: new EventLog(nodeClock()),
      store: () => stepped.store,
      term: () => null,
    });
    try {
      requireSameAtStandby();
      const lostMs = stepped.time.nowMs;
      losses['a segment in the middle']?.(archive);
      assert.match(await stateAt(archive, null).then(String, messageOf), /--at.*new base/);
      // The parts of the next bases find their names taken.
      const taken = Array.from({ length: 60 }, (_, number) => {
        return `${archive}/parts/${String(number + 2).padStart(12, '0')}-0`;
      });
      for (const path of taken) writeFileSync(path, '');
      await write(stepped, '45', limits.archiveLookMs);
      const { lagMs, archivedMs, problem } = stepped.archiver.status();
      assert.ok(archivedMs !== null && archivedMs < lostMs);
      assert.is(lagMs, stepped.time.nowMs - archivedMs);
      assert.ok(await stateAt(archive, archivedMs));
      assert.match(problem ?? '', /log\/0+\/\d+ is missing/);
      requireSameAtStandby();
      for (const path of taken) rmSync(path);
      await stepped.stepUntil(() => stepped.archiver.status().problem === null);
      assert.equal(await stateAt(archive, null), { n: '5' });
    } finally {
      await standby?.abort();
      await stepped.close();
    }
  }));

test('another store does not take an archive that has lost its log', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    await (await written(at('db'), archive)).close();
    losses['the whole log']?.(archive);
    await (await Stepped.open(at('other'), { archive })).close();
    assert.equal(readdirSync(`${archive}/log/000000000`), []);
  }));

for (const later of ['', '2']) {
  test(`close fails over an archive that was emptied ${later.length} writes ago`, () =>
    inFolder(async (at) => {
      const archive = at('archive');
      const stepped = await Stepped.open(at('db'), { archive, restore: 'if-missing' });
      await write(stepped, '1');
      for (const name of readdirSync(archive)) rmSync(`${archive}/${name}`, { recursive: true });
      await write(stepped, later);
      const error = await stepped.archiver.close();
      await stepped.store.close();
      assert.is(error?.code, 'THEMIS_ARCHIVE_UNAVAILABLE');
      assert.match(messageOf(error), 'keep its folder');
      assert.ok(stepped.eventNames.includes('archive incomplete'));
      if (later !== '') return;
      rmSync(at('db/archive.json'));
      await (await Stepped.open(at('db'), { archive, restore: 'if-missing' })).close();
      assert.equal(await stateAt(archive, null), { n: '1' });
    }));
}

test('a handle of a shared folder closes only once the owner has shipped its writes', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    const options = optionsFor({ shared: true, archive, onEvent: () => undefined });
    await using _owner = await open(at('db'), options);
    const [first, second] = [await open(at('db'), options), await open(at('db'), options)];
    const reader = await open(at('db'), { shared: true, readOnly: true });
    await first.put('n', '1');
    await first.close();
    assert.equal(await stateAt(archive, null), { n: '1' });

    renameSync(archive, at('unmounted'));
    await second.put('n', '2');
    assert.is(await codeFrom(second.close()), 'THEMIS_ARCHIVE_UNAVAILABLE');
    await reader.close();
    renameSync(at('unmounted'), archive);
    // A handle that is refused again has waited for the owner's next attempt.
    while ((await second.close().catch(codeOf)) === 'THEMIS_ARCHIVE_UNAVAILABLE');
    assert.equal(await stateAt(archive, null), { n: '2' });
  }));

for (const layout of [{}, { replicas: 3, shards: 1 }, { shared: true }]) {
  test(`a store remembers its archive, and its copy does not, ${JSON.stringify(layout)}`, () =>
    inFolder(async (at) => {
      const plain = optionsFor({ ...layout, onEvent: () => undefined });
      const options = { ...plain, archive: at('archive') };
      const write = async (folder: string, given: typeof plain) => {
        const db = await open(at(folder), given);
        await db.put('n', folder).finally(() => db.close());
      };
      await write('db', options);
      assert.match(await write('db', plain).then(String, messageOf), /archive is missing.*delete/);
      await (await open(at('db'), { ...plain, readOnly: true })).close();
      cpSync(at('db'), at('copy'), { recursive: true });
      await write('copy', plain);

      renameSync(at('archive'), at('unmounted'));
      assert.is(await codeFrom(write('db', options)), 'THEMIS_ARCHIVE_UNAVAILABLE');
      assert.not(existsSync(at('archive')));
      rmSync(at('db/archive.json'));
      await write('db', plain);
    }));
}

test('a node that had a wrong path begins no archive at the right one, if that is empty', () =>
  inFolder(async (at) => {
    const writer = await written(at('db'), at('archive'));
    const replaced = await Stepped.open(at('new'), { archive: at('typo') }, {}, Date.now(), null);
    replaced.archiver.observe([{ phase: 'ready', archive: writer.archiver.status() }]);
    while (!existsSync(at('new/archive.json'))) await setTimeout(10);
    await Promise.all([writer.close(), replaced.close()]);
    renameSync(at('archive'), at('unmounted'));
    const leader = await Stepped.open(at('new'), { archive: at('archive') });
    assert.match(leader.archiver.status().problem ?? '', 'it has disappeared');
    await leader.close();
    assert.not(existsSync(at('archive')));
  }));

test('a node does not start without the archive that it has had', () =>
  inFolder(async (at) => {
    const options = { directory: at('node'), listen: '127.0.0.1:0', certificates: null, shards: 1 };
    const node = await startNode({ ...options, engine: { archive: at('archive') } });
    await node.whenReady();
    while (!existsSync(at('node/archive.json'))) await setTimeout(10);
    await node.stop();
    assert.match(await startNode(options).then(String, messageOf), /archive is missing.*delete/);
  }));

test.run();
