/**
 * Runs the unpacked package at the given path on its addon. The portable code must read what the
 * addon wrote, and the reverse, without one of the devices: so checksums, parity and LevelDB's
 * files agree. Prints the kernel's name.
 */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

const { open } = await import(pathToFileURL(join(process.argv[2], 'dist/bundle/index.js')));
const entries = [0, 1, 63, 1_000, 4_097, 1_500_001].map((bytes, at) => [
  `${at}`,
  randomBytes(bytes),
]);

async function exchange(writer, reader) {
  const folder = mkdtempSync(join(tmpdir(), 'themis-trial-'));
  const devices = ['a', 'b', 'c'].map((name) => join(folder, name));
  const openWith = (kernel) => {
    const options = { kernel, coder: kernel, devices, redundancy: '2+1', valueEncoding: 'buffer' };
    return open(join(folder, 'store'), options);
  };
  try {
    const written = await openWith(writer);
    const { kernel } = await written.info();
    for (const [key, value] of entries) await written.put(key, value);
    await written.compactRange('0', '9');
    await written.close();
    rmSync(devices[0], { recursive: true });
    const read = await openWith(reader);
    assert.deepEqual(await read.iterator().all(), entries);
    assert.equal((await read.info()).recovery.rebuilt, null);
    await read.close();
    return kernel.name;
  } finally {
    rmSync(folder, { recursive: true });
  }
}

await exchange('portable', 'addon');
console.log(`${await exchange('addon', 'portable')} works`);
