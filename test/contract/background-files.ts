/** The contract of BackgroundFiles, as a suite to be called once per implementation. */
import * as assert from 'uvu/assert';
import type { BackgroundFiles } from '../../src/runtime/io/index.ts';
import type { Register } from './register.ts';

export function backgroundFilesContract(
  test: Register,
  name: string,
  create: () => { readonly files: BackgroundFiles; readonly root: string },
): void {
  test(`${name}: what was added is read, up to the limit`, async () => {
    const { files, root } = create();
    const path = `${root}/log`;
    assert.is(await files.read(path, 10), null);
    assert.is(await files.append(path, Buffer.from('one,')), 4);
    assert.is(await files.append(path, Buffer.from('two')), 7);
    assert.is(Buffer.from((await files.read(path, 7)) ?? []).toString(), 'one,two');
    await rejects(files.read(path, 6), 'EFBIG');
  });

  test(`${name}: a rename replaces the file`, async () => {
    const { files, root } = create();
    await files.append(`${root}/old`, Buffer.from('old'));
    await files.append(`${root}/new`, Buffer.from('new'));
    await files.rename(`${root}/new`, `${root}/old`);
    assert.is(Buffer.from((await files.read(`${root}/old`, 9)) ?? []).toString(), 'new');
    assert.is(await files.read(`${root}/new`, 9), null);
    await rejects(files.rename(`${root}/new`, `${root}/old`), 'ENOENT');
  });

  test(`${name}: a file gets new contents as a whole`, async () => {
    const { files, root } = create();
    const path = `${root}/state`;
    for (const text of ['a first text', 'another']) {
      await files.append(`${path}.partial`, Buffer.from('left by a crash, and longer than that'));
      await files.replace(path, Buffer.from(text));
      assert.is(Buffer.from((await files.read(path, 99)) ?? []).toString(), text);
      assert.is(await files.read(`${path}.partial`, 99), null);
    }
  });

  test(`${name}: a folder is no file`, async () => {
    const { files, root } = create();
    await rejects(files.read(root, 9), 'EISDIR');
    await rejects(files.append(root, Buffer.from('x')), 'EISDIR');
  });
}

async function rejects(promise: Promise<unknown>, code: string): Promise<void> {
  const error = await promise.then(
    () => null,
    (reason: unknown) => reason,
  );
  assert.is(error instanceof Error && Reflect.get(error, 'code'), code, String(error));
}
