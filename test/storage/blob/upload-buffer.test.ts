/** The unwritten bytes of uploads: bounded memory for all, and the same bytes from a file. */
import { mkdirSync, readdirSync } from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf, MiB } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { SpoolFile, SystemError } from '../../../src/runtime/io/index.ts';
import { UploadBuffer } from '../../../src/storage/blob/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { fixture, key, randomValue } from './blob-fixture.ts';

function spooling() {
  const folder = temporaryFolder();
  mkdirSync(`${folder}/lock`);
  const files = { created: 0, open: 0, names: () => readdirSync(`${folder}/lock`) };
  const spool = async (): Promise<SpoolFile> => {
    const file = await SpoolFile.create(folder);
    const close = file.close.bind(file);
    files.created += 1;
    files.open += 1;
    file.close = () => {
      files.open -= 1;
      return close();
    };
    return file;
  };
  return { spool, files };
}

/** Takes the process's memory for uploads, except `left` bytes. */
async function withMemoryLeft(left: number, work: () => Promise<void>): Promise<void> {
  const bytes = limits.uploadMemoryBytes - left;
  const other = new UploadBuffer(
    { spool: () => assert.unreachable('memory has leaked') as never },
    bytes,
  );
  await other.append(new Uint8Array(bytes));
  await work().finally(() => other.close());
}

test('a buffer moves to a file beyond the shared memory, and frees its own', async () => {
  const { spool, files } = spooling();
  const value = randomValue(300_000);
  await withMemoryLeft(100_000, async () => {
    const [first, second] = [new UploadBuffer({ spool }, MiB), new UploadBuffer({ spool }, MiB)];
    for (let at = 0; at < value.length; at += 30_000) {
      await first.append(value.subarray(at, at + 30_000));
      assert.is(files.created, at < 60_000 ? 0 : 1);
      assert.is(Buffer.compare(await first.read(7), value.subarray(7, at + 30_000)), 0);
    }
    await second.append(value.subarray(0, 100_000));
    assert.equal([files.created, files.names()], [1, []]);
    const pieces: Uint8Array[] = [];
    await first.moveTo({ write: async (piece) => void pieces.push(piece) }, 5);
    assert.ok(pieces.every(({ length }) => length <= limits.uploadPieceBytes));
    assert.ok(Buffer.concat(pieces).equals(value.subarray(5)));
    second.close();
  });
  assert.is(files.open, 0);
});

test('a stream stores the same value through files, and an abort closes them', async () => {
  const { spool, files } = spooling();
  const { store } = fixture({ code: { data: 1, parity: 0 }, devices: 1, parts: { spool } });
  const value = Buffer.concat(Array.from({ length: 9 }, () => randomValue(500_001)));
  await withMemoryLeft(MiB, async () => {
    const [stream, aborted] = [await store.openWriteStream(key), await store.openWriteStream(key)];
    const cutOff = aborted.write(value).catch(codeOf);
    aborted.abort();
    assert.is(await cutOff, 'THEMIS_ABORTED');
    for (let at = 0; at < value.length; at += 700_000)
      await stream.write(value.subarray(at, at + 700_000));
    assert.ok((await store.read((await stream.finish()).manifest)).equals(value));
  });
  assert.equal([files.created, files.open], [2, 0]);
  await store.close();
});

test('a full disk fails the upload that needs a file, and keeps nothing of it', async () => {
  const spool = () => Promise.reject(new SystemError('ENOSPC', 'mkdtemp', '/tmp'));
  const { store, devices } = fixture({ parts: { spool } });
  await withMemoryLeft(1_000, async () => {
    const stream = await store.openWriteStream(key);
    await stream.write(new Uint8Array(1_000));
    assert.is(await stream.write(new Uint8Array(1)).catch(codeOf), 'THEMIS_DISK_FULL');
    assert.is(await stream.finish().catch(codeOf), 'THEMIS_DISK_FULL');
  });
  assert.equal(devices.blobs, []);
  await withMemoryLeft(0, () => store.close());
});

test.run();
