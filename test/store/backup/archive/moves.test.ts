/** A store that was renamed, moved, copied or replaced loses no archive in silence. */
// long: each case archives a store and its successors
import { cpSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, restoreFrom } from '../../../../src/api/database/index.ts';
import { codeOf } from '../../../../src/runtime/base/index.ts';
import { limits, type ThemisOptions } from '../../../../src/runtime/config/index.ts';
import { seededRandom } from '../../../../src/runtime/io/index.ts';
import { openArchive, restorePointAt } from '../../../../src/store/backup/index.ts';
import { runCli } from '../../../tools/cli/spawn-cli.ts';
import { bytes, codeFrom, inFolder, optionsFor, Stepped, small, stateAt } from './archived.ts';

/** Writes a key, and returns the store's verdict, or the code of a refusal. */
async function outcomeOf(folder: string, options: ThemisOptions): Promise<string | undefined> {
  const use = async () => {
    await using db = await open(folder, optionsFor({ onEvent: () => undefined, ...options }));
    await db.put('n', folder);
    const { verdict, findings } = await db.health();
    return findings.some((one) => one.includes('runs without its archive')) ? verdict : 'opens';
  };
  return use().catch(codeOf);
}

function copy(from: string, to: string): void {
  cpSync(from, to, { recursive: true });
}

/** Gives the note the fields that 0.6.0 writes. */
function dropInode(folder: string): void {
  const { inode: _, ...note } = JSON.parse(readFileSync(`${folder}/archive.json`, 'utf8'));
  writeFileSync(`${folder}/archive.json`, JSON.stringify(note));
}

const refused = 'THEMIS_CONFIG_INVALID';

for (const layout of [{}, { replicas: 3, shards: 1 }, { shared: true }]) {
  test(`a moved store misses its archive, and a copy does not, ${JSON.stringify(layout)}`, () =>
    inFolder(async (at) => {
      const archived = { ...layout, archive: at('archive') };
      await outcomeOf(at('db'), archived);
      dropInode(at('db'));
      renameSync(at('db'), at('renamed'));
      assert.is(await outcomeOf(at('renamed'), layout), 'degraded', 'without an inode');
      renameSync(at('renamed'), at('db'));
      await outcomeOf(at('db'), archived);

      copy(at('db'), at('copy'));
      assert.is(await outcomeOf(at('copy'), layout), 'opens');
      renameSync(at('db'), at('renamed'));
      assert.is(await outcomeOf(at('renamed'), layout), refused);
      assert.is(await outcomeOf(at('copy'), layout), 'degraded', 'as on another file system');

      copy(at('renamed'), at('db'));
      assert.is(await outcomeOf(at('renamed'), layout), 'opens', 'set aside');
      rmSync(at('db'), { recursive: true });
      assert.is(await outcomeOf(at('renamed'), archived), 'opens');
      assert.equal(await stateAt(at('archive'), null), { n: at('renamed') });
    }));
}

test('a script leaves its writes for the archive of its stopped program', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    await outcomeOf(at('db'), { archive });
    const warned = new Promise<Error>((resolve) => process.once('warning', resolve));
    const script = await open(at('db'), { attach: true });
    await script.put('n', 'script').finally(() => script.close());
    assert.match((await warned).message, "gets this script's writes");
    assert.is(await outcomeOf(at('db'), {}), refused);
    await (await open(at('db'), { archive })).close();
    assert.equal(await stateAt(archive, null), { n: 'script' });
  }));

/** The problem of a running store, after it has checked the branches. */
async function checkedProblem(stepped: Stepped): Promise<string | null> {
  for (let round = 0; round < 2; round++) {
    await Promise.all([stepped.archiver.job, stepped.archiver.rivals.running]);
    await stepped.step(limits.archiveRivalsMs);
  }
  await stepped.archiver.rivals.running;
  return stepped.archiver.status().problem;
}

async function restoreInto(archive: string, folder: string, branch?: string): Promise<void> {
  const choice = { atMs: null, range: null, branch };
  const { source, beforeFinish, close } = await restorePointAt(await openArchive(archive), choice);
  await restoreFrom(source, folder, { store: small, beforeFinish }).finally(close);
}

test('a running store reports an ambiguous archive until its rival is deleted', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    await (await Stepped.open(at('db'), { archive, isEmbedded: true })).close();
    copy(at('db'), at('copy'));
    const original = await Stepped.open(at('db'), { archive });
    const rival = await Stepped.open(at('copy'), { archive });
    await original.store.put(bytes('n'), bytes('real'));
    assert.is(await checkedProblem(original), null, 'a copy that was only read is no rival');
    await rival.store.put(bytes('n'), bytes('test'));
    await rival.close();
    assert.match((await checkedProblem(original)) ?? '', 'A restore would fail');
    await checkedProblem(original);
    assert.is(original.eventNames.filter((name) => name === 'archive ambiguous').length, 1);
    rmSync(at('archive/branches'), { recursive: true });
    assert.is(await checkedProblem(original), null);
    await original.close();
  }));

test('a restore has the newest write of a store, or that store reports a problem', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    const random = seededRandom(1).stream('moves');
    const outcomes = new Set<string | undefined>();
    // The archive ends in the past, as it does for a real restore.
    let nowMs = Date.now() - 24 * 3_600_000;
    const write = async (folder: string, n: string): Promise<void> => {
      const stepped = await Stepped.open(folder, { archive, isEmbedded: true }, {}, nowMs);
      await stepped.store.put(bytes('n'), bytes(n));
      const problem = await checkedProblem(stepped);
      const outcome = await codeFrom(stateAt(archive, null));
      assert.is(outcome, problem === null ? 'ok' : 'THEMIS_ARCHIVE_AMBIGUOUS', `${problem}`);
      if (problem === null) assert.equal(await stateAt(archive, null), { n });
      outcomes.add(outcome);
      nowMs = await stepped.step();
      await stepped.close();
    };
    const folders = [at('first')];
    await write(at('first'), 'first');
    for (let step = 0; step < 8; step++) {
      const [index, next] = [random.below(folders.length), at(`store-${step}`)];
      const [folder = '', kind] = [folders[index], random.below(4)];
      if (kind === 0) {
        renameSync(folder, next);
        folders[index] = next;
      } else if (kind < 3) {
        if (kind === 1) copy(folder, next);
        else await restoreInto(archive, next, 'main');
        folders.push(next);
      }
      await write(kind === 3 ? folder : next, `${step}`);
    }
    assert.is(outcomes.size, 2);
  }));

for (const isKilled of [true, false]) {
  test(`a restore waits for a replaced store that has not closed, killed: ${isKilled}`, () =>
    inFolder(async (at) => {
      const archive = at('archive');
      const former = await Stepped.open(at('db'), { archive }, {}, Date.now() + 600_000);
      await former.store.put(bytes('n'), bytes('former'));
      let nowMs = await former.step();
      if (isKilled) await former.archiver.abort();
      await restoreInto(archive, at('new'));
      const heir = await Stepped.open(at('new'), { archive }, {}, nowMs);
      await heir.store.put(bytes('n'), bytes('heir'));
      assert.is(await checkedProblem(heir), null);
      await heir.close();
      const [branch = ''] = readdirSync(at('archive/branches'));
      const { out, err } = await runCli(['archive', 'status', archive], { cwd: at('') });
      assert.match(out, new RegExp(`branch +${branch}`), err);

      const wait = async (ms: number): Promise<void> => {
        nowMs += ms;
        if (!isKilled) await former.step(ms);
      };
      const clock = { wallMs: () => nowMs, monotonicMs: () => nowMs };
      const choice = { atMs: null, range: null, wait };
      const outcome = await restorePointAt(await openArchive(archive), choice, clock).then(
        (point) => point.close().then(() => point.branch),
        codeOf,
      );
      assert.is(outcome, isKilled ? branch : 'THEMIS_ARCHIVE_AMBIGUOUS');
      await former.close();
    }));
}

test.run();
