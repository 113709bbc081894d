/** The sources of the addon compile with Apple's headers and types, and the twin takes their branches. */
// own process: it runs the compiler for a minute
import { readdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, resolve, sep } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { compileForMacos, importNative, native, testWithZig } from './zig.ts';

const sources = readdirSync(native, { recursive: true, encoding: 'utf8' })
  .map((name) => name.replaceAll(sep, '/'))
  .filter((name) => /^((binding|kernel|leveldb)\/.*|\w+)\.(cc|h|patch)$/.test(name));

testWithZig('every source compiles for macOS', async () => {
  const { patchedSources, writeSources } = await importNative('leveldb/sources.mjs');
  const require = createRequire(import.meta.url);
  const folders: string[] = [
    ...writeSources(temporaryFolder(), patchedSources()),
    ...['node-api-headers', 'node-addon-api'].map((name) => resolve(require(name).include_dir)),
  ];
  const flags = [
    // With the plain -fsyntax-only, zig would build libc++ and then miss the object file.
    ...['-E', '-Xclang', '-fsyntax-only', '-std=c++17', '-fno-exceptions', '-fno-rtti'],
    ...['-DNDEBUG', '-DNAPI_VERSION=8', '-DNAPI_DISABLE_CPP_EXCEPTIONS'],
    ...folders.flatMap((folder) => ['-isystem', folder]),
  ];
  const units = sources.filter((name) => name.endsWith('.cc'));
  assert.ok(units.includes('addon.cc') && units.includes('leveldb/reader/reader.cc'));
  for (const name of units) await compileForMacos('c++', 'aarch64', [...flags, join(native, name)]);
});

test('sources choose their branches by system.h, which the twin switches', () => {
  // These two follow the real system: for the features of its processor, and for its headers.
  const real = ['kernel/cpu_features.cc', 'leveldb/leveldb.h'];
  const naming = (pattern: RegExp) =>
    sources.filter((name) => pattern.test(readFileSync(join(native, name), 'utf8'))).sort();
  assert.equal(naming(/__linux__|__APPLE__/), [...real, 'system.h']);
});

test.run();
