/** An archive keeps the format with which it was created, in all its branches. */
import { randomBytes } from 'node:crypto';
import { brotliDecompressSync, zstdDecompressSync } from 'node:zlib';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { archiveLocationOf } from '../../../../src/runtime/config/index.ts';
import { nodeRuntime } from '../../../../src/runtime/io/index.ts';
import { ArchiveObjects, accessTo } from '../../../../src/store/backup/archive/archive-objects.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';

const formats = [
  { format: 2, other: 3, decompress: brotliDecompressSync },
  { format: 3, other: 2, decompress: zstdDecompressSync },
] as const;

for (const { format, other, decompress } of formats) {
  test(`a later writer keeps format ${format}, for short and long objects`, async () => {
    const place = archiveLocationOf(temporaryFolder());
    const access = accessTo(place, null, nodeRuntime(), new AbortController().signal);
    await ArchiveObjects.findOrCreate(access, format);
    const main = await ArchiveObjects.findOrCreate(access, other);
    for (const archive of [main, main.branch('0123456789ab')]) {
      for (const contents of [Buffer.alloc(0), randomBytes(100), randomBytes(3_000_000)]) {
        const name = `log/${contents.length}`;
        await archive.write(name, [contents]);
        const sealed = (await archive.store.get(name)) as Buffer;
        assert.is(sealed[4], format);
        assert.ok(decompress(sealed.subarray(8, -32)).equals(contents));
        assert.ok((await archive.read(name)).contents.equals(contents));
      }
    }
  });
}

test.run();
