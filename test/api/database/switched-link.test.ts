/** A store stays in the folder that it has locked, wherever the link to it leads later. */
import * as fs from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open } from '../../../src/index.ts';
import { codeOf } from '../../../src/runtime/base/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';

const large = 'v'.repeat(2 ** 21);

for (const options of [{}, { replicas: 3 }]) {
  test(`a link is switched under an open store, ${JSON.stringify(options)}`, async () => {
    const root = temporaryFolder();
    const [blue, green, current] = [`${root}/blue`, `${root}/green`, `${root}/current`];
    fs.mkdirSync(blue);
    fs.mkdirSync(green);
    fs.symlinkSync(blue, current);
    const db = await open(current, options);
    fs.unlinkSync(current);
    fs.symlinkSync(green, current);
    await db.put('large', large);
    await db.close();
    assert.equal(fs.readdirSync(green), []);
    const again = await open(blue);
    assert.ok((await again.get('large')) === large);
    await again.close();
  });
}

test('devices that were named through the link move with the folder', async () => {
  const root = temporaryFolder();
  const [blue, current, moved] = [`${root}/blue`, `${root}/current`, `${root}/moved`];
  fs.mkdirSync(blue);
  fs.symlinkSync(blue, current);
  const db = await open(current, { devices: [`${current}/one`], redundancy: 'NONE' });
  await db.addDevice(`${current}/two`);
  await db.put('large', large);
  await db.close();
  await (await open(current, { devices: [`${current}/one`, `${current}/two`] })).close();
  fs.renameSync(blue, moved);
  const again = await open(moved);
  const paths = (await again.devices()).map(({ path }) => path.slice(-'moved/one'.length));
  assert.equal(paths, ['moved/one', 'moved/two']);
  assert.ok((await again.get('large')) === large);
  await again.close();
});

const spellings = [
  { link: '.', location: 'shop', device: 'link/shop/one' },
  { link: 'shop', location: 'shop', device: 'link/one' },
  { link: 'shop', location: 'link', device: 'shop/one' },
  { link: 'shop/one', location: 'shop', device: 'link' },
  { link: './shop', location: 'shop', device: 'link/one', isNew: true },
];

for (const { link, location, device, isNew } of spellings) {
  test(`a copy of ${location} spares the device ${device}, with a link to ${link}`, async () => {
    const root = temporaryFolder();
    const put = async (folder: string, key: string, devices?: string[]): Promise<void> => {
      const db = await open(`${root}/${folder}`, { devices, redundancy: 'NONE' });
      await db.put(key, key + large).finally(() => db.close());
    };
    if (!isNew) {
      await (await open(`${root}/shop`)).close();
      fs.mkdirSync(`${root}/shop/one`);
    }
    fs.symlinkSync(link, `${root}/link`);
    await put(location, 'old', [`${root}/${device}`]);
    fs.cpSync(`${root}/shop`, `${root}/copy`, { recursive: true });
    await put(location, 'new');
    await put('copy', 'other');
    const db = await open(`${root}/shop`);
    assert.ok((await db.get('new').finally(() => db.close())) === `new${large}`);
  });
}

test('two names of one new device are refused', async () => {
  const root = temporaryFolder();
  fs.symlinkSync('.', `${root}/link`);
  const devices = ['a', 'link/a', 'b'].map((name) => `${root}/${name}`);
  const opening = open(`${root}/shop`, { devices, redundancy: '2+1' });
  assert.is(await opening.then((db) => db.close(), codeOf), 'THEMIS_DEVICE_DUPLICATE');
});

test.run();
