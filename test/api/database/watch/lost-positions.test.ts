/** A position that may name writes which the store does not have is refused. */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, type Themis } from '../../../../src/index.ts';
import { must } from '../../../../src/runtime/base/index.ts';
import { codeOfFailure } from '../../../crash/memory-machine.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';

const segmentBytes = 1 << 17;

async function fill(db: Themis, name: string, count: number): Promise<void> {
  for (let at = 0; at < count; at++) await db.put(`${name}${at}`, name);
}

/** The code with which a watch fails, or its first key. */
async function firstSince(db: Themis, since: string | undefined): Promise<string | undefined> {
  const next = db.watch({ since: must(since, 'a position') }).next();
  return (await codeOfFailure(next)) ?? (await next).value?.changes[0]?.key;
}

/** Resolves with the position after five writes. */
async function writeAndClose(db: Themis): Promise<string | undefined> {
  await fill(db, 'lost', 5);
  const position = await db.watch().started();
  await db.close();
  return position;
}

async function checkRecovered(db: Themis, lost: string | undefined): Promise<void> {
  const position = await db.watch().started();
  await fill(db, 'new', 20);
  for (let opens = 0; opens < 2; opens++) {
    await db.open();
    assert.is(await firstSince(db, lost), 'THEMIS_REVISION_COMPACTED');
    assert.is(await firstSince(db, position), 'new0');
    await db.close();
  }
}

test('after accept-loss', async () => {
  const folder = temporaryFolder();
  const lost = await writeAndClose(await open(folder, { segmentBytes }));
  fs.rmSync(join(folder, 'state'), { recursive: true });
  const name = fs.readdirSync(join(folder, 'log')).find((one) => one.endsWith('.wal'));
  const path = join(folder, 'log', must(name, 'a segment'));
  const bytes = fs.readFileSync(path);
  fs.writeFileSync(path, bytes.fill(0xff, bytes.indexOf('lost2'), bytes.indexOf('lost2') + 4));
  await checkRecovered(await open(folder, { recovery: 'accept-loss' }), lost);
});

test('after unsafe-recover', async () => {
  const [folder, old] = [temporaryFolder(), join(temporaryFolder(), 'node')];
  await (await open(folder, { segmentBytes, replicas: 3, shards: 1 })).close();
  fs.cpSync(join(folder, 'node-3'), old, { recursive: true });
  const lost = await writeAndClose(await open(folder));
  for (const node of [1, 2, 3]) fs.rmSync(join(folder, `node-${node}`), { recursive: true });
  fs.renameSync(old, join(folder, 'node-3'));
  await checkRecovered(await open(folder, { recovery: 'unsafe-recover' }), lost);
});

for (const replicas of [false, true]) {
  test(`of an open with readOnly, ${replicas ? 'with replicas' : 'plain'}`, async () => {
    const folder = temporaryFolder();
    const options = { segmentBytes, ...(replicas && { replicas: 1, shards: 1 }) } as const;
    const first = await open(folder, options);
    const since = await first.watch().started();
    await writeAndClose(first);
    const reader = await open(folder, { readOnly: true });
    const { value } = await reader.watch({ since }).next();
    assert.is(await firstSince(reader, value?.position), 'lost1');
    const end = await reader.watch().started();
    await reader.close();
    const db = await open(folder);
    await fill(db, 'new', 5);
    assert.is(await firstSince(db, end), replicas ? 'THEMIS_REVISION_COMPACTED' : 'new0');
    await db.close();
  });
}

test.run();
