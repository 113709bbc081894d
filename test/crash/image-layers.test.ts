/** A store in the lower layer of overlayfs, as in a container's image, whose folders no call renames. */
// own process: it waits for other processes without a turn of the event loop
import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdirSync, readdirSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open } from '../../src/index.ts';
import { loadLevelCalls } from '../../src/runtime/kernel/index.ts';
import { openLevelStore } from '../../src/storage/state/kv/key-value-store-leveldb.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';

const layers = 'lowerdir=lower,upperdir=upper,workdir=work,userxattr';
const sources = new URL('../../src', import.meta.url);
const program = `
  import { readdirSync } from 'node:fs';
  import { open } from '${sources}/index.ts';
  const first = readdirSync('mounted/data/snapshots');
  const db = await open('mounted/data');
  for (const key of ['b', 'c', 'd']) {
    await db.put(key, key);
    await db.takeSnapshot();
  }
  const left = readdirSync('mounted/data/snapshots').filter((name) => first.includes(name));
  console.log(JSON.stringify({ values: await db.values().all(), left }));
  await db.close();
`;

const filesOf = (folder: string, start: string): string[] =>
  readdirSync(folder).flatMap((name) => (name.startsWith(start) ? [join(folder, name)] : []));

const damages: Record<string, (data: string) => void> = {
  'a sound store': () => undefined,
  'a store with a damaged state': (data) => {
    for (const path of filesOf(join(data, 'state'), 'MANIFEST')) writeFileSync(path, 'damaged');
  },
  'a store with a damaged snapshot': (data) => {
    for (const path of filesOf(join(data, 'snapshots'), '0')) {
      if (path.endsWith('.linked')) rmSync(join(path, 'description'));
    }
  },
};

for (const [name, damage] of Object.entries(damages)) {
  const title = `${name} of an image serves its values, and replaces its snapshot`;
  test(title, async () => {
    const cwd = temporaryFolder();
    const db = await open(join(cwd, 'lower', 'data'), { segmentBytes: 1 << 20 });
    await db.put('a', 'a');
    await db.takeSnapshot();
    await db.close();
    damage(join(cwd, 'lower', 'data'));
    expectInContainer(title, cwd, program, { values: ['a', 'b', 'c', 'd'], left: [] });
  });
}

/** Each round asks for blocks that no earlier round has read. */
const readerOfCopies = `
  import { execFileSync } from 'node:child_process';
  import { linkSync, readdirSync, readFileSync } from 'node:fs';
  import { openLevelStore } from '${sources}/storage/state/kv/key-value-store-leveldb.ts';
  const store = await openLevelStore('mounted/state');
  const table = readdirSync('lower/state').find((name) => name.endsWith('.ldb'));
  let next = 10_000;
  const nextKey = () => Buffer.from(String((next += 40)));
  const isReadOnLoop = () => store.loopReader.get(nextKey());
  const isMissed = () => {
    execFileSync('dd', ['if=upper/state/' + table, 'iflag=nocache', 'count=0', 'status=none']);
    return !isReadOnLoop();
  };
  await store.get(nextKey());
  readFileSync('lower/state/' + table);
  const inImage = isReadOnLoop();
  linkSync('mounted/state/' + table, 'mounted/link');
  const evicted = [isMissed(), isMissed()];
  readFileSync('mounted/link');
  await store.get(nextKey());
  console.log(JSON.stringify({ inImage, evicted, copied: isReadOnLoop() }));
  await store.close();
`;

const copiedTitle = 'the event loop does not wait for a table that was copied out of an image';
test(copiedTitle, async () => {
  const cwd = temporaryFolder();
  const isInMemory = statfsSync(cwd).type === 0x0102_1994; // tmpfs
  if (loadLevelCalls(undefined) === null || isInMemory) {
    return console.log(`skip: ${copiedTitle}: needs the addon and a disk`);
  }
  mkdirSync(join(cwd, 'lower'));
  const store = await openLevelStore(join(cwd, 'lower', 'state'));
  const batch = store.batch();
  for (let at = 10_000; at < 11_000; at++) batch.put(Buffer.from(String(at)), randomBytes(200));
  await store.write(batch, { sync: false });
  await store.compact(Buffer.from('0'), Buffer.from('9'));
  await store.close();
  const expected = { inImage: true, evicted: [true, true], copied: true };
  expectInContainer(copiedTitle, cwd, readerOfCopies, expected);
});

/** Runs a module beside `mounted`, an overlay over `lower`, and compares the JSON that it prints. */
function expectInContainer(title: string, cwd: string, module: string, expected: unknown): void {
  const mount = `mkdir upper work mounted && mount -t overlay overlay -o ${layers} mounted`;
  const script = `${mount} && echo mounted && exec "$@"`;
  const command = [process.execPath, '--input-type=module', '--eval', module];
  const { stdout, stderr } = spawnSync(
    'unshare',
    ['--map-root-user', '--mount', 'sh', '-c', script, 'sh', ...command],
    { cwd, encoding: 'utf8' },
  );
  if (stdout?.startsWith('mounted\n') === true) {
    assert.is(stdout, `mounted\n${JSON.stringify(expected)}\n`, stderr);
  } else {
    console.log(`skip: ${title}: needs the right to mount`);
  }
}

test.run();
