/** Keys that Themis keeps for itself: users cannot name them, and nothing shows them. */
import * as path from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, Themis } from '../../../../src/api/database/index.ts';
import { openAnyStore } from '../../../../src/api/database/open-any-store.ts';
import { isThemisError, must } from '../../../../src/runtime/base/index.ts';
import type { ThemisOptions } from '../../../../src/runtime/config/index.ts';
import type { PublicStore } from '../../../../src/store/contract/public-store.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';

const root = temporaryFolder();
const reserved = Buffer.concat([Buffer.alloc(16, 0xff), Buffer.from('record')]);
/** The last key that users may have. */
const last = Buffer.concat([Buffer.alloc(15, 0xff), Buffer.of(0xfe), Buffer.alloc(8, 0xff)]);
const encodings = { keyEncoding: 'buffer', valueEncoding: 'utf8' } as const;

for (const [name, options] of Object.entries({
  'a store': {},
  'a cluster': { replicas: 1, shards: 2 },
} satisfies Record<string, ThemisOptions>)) {
  test(`${name}: reserved keys are refused, and not shown`, async () => {
    let store: PublicStore | null = null;
    const location = path.join(root, name);
    const db = new Themis<Buffer, string>(location, { ...options, ...encodings }, async (all) => {
      store = await openAnyStore(all);
      return store;
    });
    await db.open();
    await must<PublicStore>(store, 'it is open').put(reserved, Buffer.from('hidden'));
    const watch = name === 'a store' ? db.watch({ since: 0 }) : null;
    await db.put(last, 'shown');

    const calls: (() => unknown)[] = [
      () => db.put(reserved, ''),
      () => db.del(reserved),
      () => db.batch([{ type: 'put', key: reserved, value: '' }]),
      () => db.get(reserved),
      () => db.getSync(reserved),
      () => db.getMany([last, reserved]),
      () => db.has(reserved),
      () => db.hasMany([reserved]),
      () => db.stat(reserved),
      () => db.transaction((tx) => tx.get(reserved)),
      () => db.transaction((tx) => tx.put(reserved, '')),
    ];
    for (const call of calls) {
      const refused = await (async () => call())().catch((error: unknown) => error);
      assert.ok(isThemisError(refused, 'THEMIS_CONFIG_INVALID'), String(call));
    }

    const high = Buffer.alloc(32, 0xff);
    for (const range of [{}, { lte: high }, { lt: high }, { reverse: true }, { gte: last }]) {
      assert.equal(await db.keys(range).all(), [last], JSON.stringify(range));
    }
    assert.equal(await db.keys({ gte: reserved }).all(), []);
    assert.is((await db.contents()).keys, 1);
    if (watch !== null) assert.equal((await watch.next()).value?.changes.length, 1);
    await watch?.close();

    const copy = path.join(root, `copy of ${name}`);
    assert.is((await db.backup(copy)).entries, 1);
    await db.clear();
    assert.equal(await db.keys().all(), []);
    const hidden = await must<PublicStore>(store, 'it is open').get(reserved);
    assert.equal(String(hidden), 'hidden');
    await db.close();
    const copied = await open(copy, encodings);
    assert.equal(await copied.values().all(), ['shown']);
    await copied.close();
  });
}

test.run();
