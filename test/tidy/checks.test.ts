/** Each tidy check against a small bad tree, with the exact words that it finds. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  checkFormats,
  checkLayerMap,
  checkLinks,
  checkNamedPaths,
  checkPackageFiles,
  checkPackedLinks,
} from './check-docs.ts';
import { checkDroppedErrors, checkReadMessages } from './check-errors.ts';
import { checkContracts, checkSizes, checkWorkers } from './check-files.ts';
import {
  checkCycles,
  checkDeadFiles,
  checkInnerOrder,
  checkLayers,
  checkThroughIndex,
  checkUnusedExports,
} from './check-imports.ts';
import { checkLock, checkVersion } from './check-lock.ts';
import { checkIncludeCycles, checkKernelIncludes, checkNativeSources } from './check-native.ts';
import { checkBanned, checkFallbacks, checkHeaders, checkIndexes } from './check-text.ts';
import { checkCommentOpenings, checkTypeNames } from './check-words.ts';
import { applyExceptions, type Check, checks } from './checks.ts';
import { functionsIn } from './functions.ts';
import { printLayerMap } from './layers.ts';
import { mask } from './mask.ts';
import { treeOf } from './tree.ts';

type Files = Readonly<Record<string, string>>;

const tested = new Set<Check['run']>();

function rejects(run: Check['run'], name: string, files: Files, ...expected: string[]): void {
  tested.add(run);
  test(`${name} is found`, () => assert.equal(run(treeOf(files)), expected));
}

function accepts(run: Check['run'], name: string, files: Files): void {
  test(`${name} is accepted`, () => assert.equal(run(treeOf(files)), []));
}

for (const read of [
  '/corruption/i.test(messageOf(error))',
  "error.message.toLowerCase().includes('lock')",
  'const said = messageOf(error); pattern.exec(said)',
  'found.why.matchAll(tables)',
  "String(error).startsWith('EIO')",
  "error.message === 'No locks'",
]) {
  const problem = 'src/a.ts:1: reads a message; give the error a code or a hint';
  rejects(checkReadMessages, read, { 'src/a.ts': read, 'src/tools/chaos/a.ts': read }, problem);
}
accepts(checkReadMessages, 'a decision by a code', {
  'src/a.ts': "if (codes.test(refusal.code) || reason === 'abandoned') log(messageOf(error));",
});
rejects(
  checkFallbacks,
  'a fallback',
  {
    'src/cluster/router/a.ts': "if (isThemisError(error, 'THEMIS_CALL_UNKNOWN')) retry();",
    'src/cluster/router/b.ts': "throw new ThemisError('THEMIS_CALL_UNKNOWN', message);",
  },
  'src/cluster/router/a.ts:1: a fallback for an earlier release; ask for the level of the cluster',
);
rejects(
  checkLayers,
  'an import from a later group, types included',
  { 'src/runtime/base/a.ts': "import type { X } from '../../storage/wal/index.ts';" },
  'src/runtime/base/a.ts: imports ../../storage/wal/index.ts, but storage/wal comes after runtime/base',
);
rejects(
  checkLayers,
  'an import from a later line of the group, and of tools by the public API',
  {
    'src/storage/wal/a.ts': "import '../state/index.ts';",
    'src/index.ts': "import './tools/chaos/index.ts';",
  },
  'src/storage/wal/a.ts: imports ../state/index.ts, but storage/state comes after storage/wal',
  'src/index.ts: imports ./tools/chaos/index.ts, but tools/chaos comes after index.ts',
);
rejects(
  checkLayers,
  'an import from the same line',
  { 'src/runtime/pool/a.ts': "export { x } from '../kernel/index.ts';" },
  'src/runtime/pool/a.ts: imports ../kernel/index.ts, but runtime/pool and runtime/kernel are on one line',
);
rejects(
  checkLayers,
  'an import that the order allows and the design does not',
  { 'src/protocols/consensus/a.ts': "const wal = await import('../../storage/wal/index.ts');" },
  'src/protocols/consensus/a.ts: imports ../../storage/wal/index.ts, which the design keeps apart from protocols/consensus',
);
rejects(
  checkLayers,
  'an import of tests, and a folder without a line',
  {
    'src/storage/wal/a.ts': "import '../../../test/x.ts';",
    'src/storage/misc/b.ts': "import '../../runtime/base/index.ts';",
    'workers/c.ts': "import { x } from '../src/tools/cli/index.ts';",
  },
  'src/storage/wal/a.ts: imports ../../../test/x.ts, which is outside src',
  'src/storage/misc/b.ts: imports ../../runtime/base/index.ts, but storage/misc has no line in test/tidy/layers.ts',
  'workers/c.ts: imports ../src/tools/cli/index.ts, which a thread entry may not',
);
accepts(checkLayers, 'an import from above, or in a comment or a string', {
  'src/storage/wal/a.ts':
    "import { x } from '../../runtime/base/index.ts';\n// import '../../api/database/index.ts'\n",
  'src/runtime/base/b.ts': 'const text = "import x from \'../../storage/wal/index.ts\'";',
});

rejects(
  checkCycles,
  'a cycle through import(), closed by a type',
  {
    'src/storage/wal/a.ts': "import { b } from './b.ts';",
    'src/storage/wal/b.ts': "const { c } = await import('./c.ts');",
    'src/storage/wal/c.ts': "import type { A } from './a.ts';",
  },
  'import cycle: src/storage/wal/a.ts -> src/storage/wal/b.ts -> src/storage/wal/c.ts -> src/storage/wal/a.ts',
);
rejects(
  checkInnerOrder,
  'a loop of folders whose files have none',
  {
    'src/storage/wal/a.ts': "import './inner/b.ts';",
    'src/storage/wal/inner/b.ts': "import type { C } from '../c.ts';",
    'src/storage/wal/c.ts': '',
  },
  'src/storage/wal: src/storage/wal is in a loop of folders',
  'src/storage/wal: src/storage/wal/inner is in a loop of folders',
);
accepts(checkCycles, 'a diamond', {
  'src/storage/wal/a.ts': "import './b.ts'; import './c.ts';",
  'src/storage/wal/b.ts': "import './d.ts';",
  'src/storage/wal/c.ts': "import './d.ts';",
  'src/storage/wal/d.ts': '',
});

rejects(
  checkThroughIndex,
  'an import past an index, and of the own index',
  {
    'src/storage/wal/a.ts':
      "import { x } from '../../runtime/base/errors.ts';\nimport { y } from './index.ts';",
  },
  'src/storage/wal/a.ts: imports ../../runtime/base/errors.ts; go through src/runtime/base/index.ts',
  'src/storage/wal/a.ts: imports its own index; import the sibling instead',
);

rejects(
  checkThroughIndex,
  'an import() of an index',
  {
    'src/storage/wal/a.ts':
      "import('../../runtime/io/index.ts');\nimport('../../runtime/io/b.ts');",
  },
  'src/storage/wal/a.ts: loads all of runtime/io; name the file',
);

accepts(checkThroughIndex, 'a thread entry that names the file it starts', {
  'workers/log.ts': "import { run } from '../src/storage/wal/loop.ts';",
});

rejects(
  checkIndexes,
  'an index that hides names, computes, or says nothing',
  {
    'src/storage/wal/index.ts': "/** wal. */\nexport * from './a.ts';\nconst x = 1;",
    'src/runtime/io/index.ts': "export { y } from './b.ts';",
  },
  'src/storage/wal/index.ts: `export *`; name each',
  'src/storage/wal/index.ts: holds more than re-exports: const x = 1;',
  'src/runtime/io/index.ts: opens without the contract of the layer',
);

rejects(
  checkUnusedExports,
  'an export that nobody imports',
  {
    'src/storage/wal/index.ts':
      "export { a, b as c, type T } from './a.ts';\nexport * as d from './d.ts';",
    'src/api/database/x.ts': "import { a } from '../../storage/wal/index.ts';",
  },
  'src/storage/wal/index.ts#c: exported and used by nobody',
  'src/storage/wal/index.ts#d: exported and used by nobody',
);

rejects(
  checkDeadFiles,
  'a source file that only its test reaches, and tests that no suite runs',
  {
    'src/index.ts': "export { a } from './api/database/index.ts';",
    'src/api/database/index.ts': "export { a } from './a.ts';",
    'src/api/database/a.ts': "const url = new URL('../../../workers/log.ts', import.meta.url);",
    'src/api/database/b.ts': 'export const b = 1;',
    'test/api/database/b.test.ts': "import { b } from '../../../src/api/database/b.ts';",
    'test/lonely.ts': '',
    'test/other.test.mjs': '',
    'bench/astray.test.ts': '',
    'test/crash/copy-steps.ts': '// The suite `disks` names this script.',
  },
  'src/api/database/b.ts: nothing reaches this file',
  'test/lonely.ts: no suite runs this file',
  'test/other.test.mjs: no suite runs this file',
  'bench/astray.test.ts: nothing reaches this file',
);

rejects(
  checkHeaders,
  'a file that opens with code',
  {
    'src/storage/wal/a.ts': "import { x } from './b.ts';\nexport const y = x;\n/** Too late. */\n",
    'native/kernel/a.h': '#pragma once\nint a();\n// late',
  },
  'src/storage/wal/a.ts: opens without a comment that says what it is',
  'native/kernel/a.h: opens without a comment that says what it is',
);
accepts(checkHeaders, 'a header above or below the imports', {
  'src/storage/wal/a.ts': '/** What it is. */\nexport const a = 1;',
  'src/storage/wal/b.ts': "import { x } from './b.ts';\n\n/** What it is. */\nexport const y = x;",
  'native/kernel/a.h': '// What it is.\n#pragma once\nint a();',
});

const longBody = 'x();\n'.repeat(70);
rejects(
  checkSizes,
  'a long line, file and function',
  {
    'src/storage/wal/a.ts': `const sum = ${'a + '.repeat(30)}a;`,
    'src/storage/wal/b.ts': '\n'.repeat(801),
    'src/storage/wal/c.ts': `\nfunction f(a: { b: 1 }): Promise<void> {\n${longBody}}`,
    'src/storage/wal/d.ts': `const f = async (a) => {\n${longBody}};`,
  },
  'src/storage/wal/a.ts:1: 134 columns, at most 100',
  'src/storage/wal/b.ts: 801 lines, at most 800',
  'src/storage/wal/c.ts:2: a function of 72 lines, at most 70',
  'src/storage/wal/d.ts:1: a function of 72 lines, at most 70',
);
accepts(checkSizes, 'a long import of one name', {
  'test/a.ts': `import type { A } from '${'../'.repeat(30)}a.ts';`,
});
accepts(checkSizes, 'a contract suite that only holds short tests', {
  'test/contract/a.ts': `export function suite(t) {\n${'t(() => {\n  x();\n});\n'.repeat(40)}}`,
});

const banned: readonly (readonly [string, string, string])[] = [
  ['src/storage/wal/a.ts', 'let x: any;', '`any`; use `unknown` and narrow it'],
  ['test/a.ts', 'f(x as any[]);', '`any`; use `unknown` and narrow it'],
  ['src/storage/wal/a.ts', 'x!.y();', 'a non-null `!`; use must() from base'],
  ['src/storage/wal/a.ts', 'const y = x[0]!;', 'a non-null `!`; use must() from base'],
  ['src/storage/wal/a.ts', 'x as unknown as Y;', '`as unknown as`; check the type instead'],
  ['test/a.ts', '// @ts-expect-error', 'a suppressed error'],
  ['src/storage/wal/a.ts', '// FIXME later', 'unfinished work'],
  ['src/storage/wal/a.ts', 'try { f(); } catch { /* why */ }', 'an empty catch; handle or rethrow'],
  ['test/a.ts', 'try { f(); } catch (error) {}', 'an empty catch; handle or rethrow'],
  ['src/storage/wal/a.ts', 'p.catch(() => {});', 'an empty catch; handle or rethrow'],
  ['test/a.ts', 'p.catch(() => undefined);', 'a dropped rejection; say beside it who takes it up'],
  ['src/storage/wal/a.ts', 'export default 1;', 'a default export; name it'],
  ['src/storage/wal/a.ts', 'f({ ...{ a } });', 'a spread object literal; list its fields'],
  [
    'src/storage/wal/a.ts',
    "throw new Error('x');",
    '`new Error(`; raise a ThemisError with a code',
  ],
  ['src/storage/wal/a.ts', 'Date.now();', 'wall time; use io’s Clock'],
  ['src/storage/wal/a.ts', 'Math.random();', '`Math.random(`; use io’s Random'],
  ['workers/a.ts', 'setTimeout(f, 1);', 'a timer; use io’s Timers'],
  ['src/storage/wal/a.ts', 'setInterval(f, 1);', 'a timer; use io’s Timers'],
  ['src/storage/wal/a.ts', 'process.hrtime.bigint();', 'a clock; use io’s Clock'],
  ['src/storage/wal/a.ts', 'performance.now();', 'a clock; use io’s Clock'],
  ['src/tools/console/a.ts', 'console.log(1);', '`console`; only the command line prints'],
  ['src/storage/wal/a.ts', 'process.env.X;', '`process.env`; read it in config'],
  ['src/storage/wal/a.ts', 'setImmediate(look);', 'the global setImmediate; import io’s'],
  [
    'src/storage/wal/a.ts',
    "import { open } from 'node:fs';",
    'the file system; use io’s FileSystem',
  ],
  [
    'src/storage/wal/a.ts',
    "import type { X } from 'fs/promises';",
    'the file system; use io’s FileSystem',
  ],
];
for (const [path, code, say] of banned) {
  rejects(checkBanned, `"${code}" in ${path}`, { [path]: `\n${code}` }, `${path}:2: ${say}`);
}
rejects(
  checkBanned,
  'a silent skip',
  { 'test/a.ts': 'test.skip(a);\nif (addonFile === null) return;' },
  'test/a.ts:1: a skip without a name; use testIf',
  'test/a.ts:2: a test that passes without the addon; use testAddon',
);
rejects(
  checkBanned,
  'a silent skip on another platform',
  { 'test/a.test.ts': 'if (process.platform !== linux) return;\nif (isLinux) {\n  test(a);\n}' },
  'test/a.test.ts:1: a test that passes where it cannot run; use testIf or skip',
  'test/a.test.ts:2: a test that is not registered everywhere; use testIf',
);
accepts(checkBanned, 'what only looks banned', {
  'src/storage/wal/a.ts':
    "// any of these: new Error( Date.now(\nif (!a && b !== c) AbortSignal.any([x]);\nf('x!', `any ${y} !`, /any!/);",
  'test/b.ts': '// Taken up by the next await.\np.catch(() => undefined);',
  'src/runtime/io/clock-node.ts': "import { open } from 'node:fs'; Date.now(); setTimeout(f, 1);",
  'src/runtime/base/errors.ts': 'new Error(x);',
  'src/tools/cli/main.ts': 'console.log(process.env);',
  'test/a.ts': "import 'node:fs'; setTimeout(f, 1); new Error('x');",
});

for (const code of [
  'p.catch(() => undefined); // A comment is not enough.',
  'p.catch((_error: unknown) => null);',
  'p.catch(async () => false);',
  "p.catch(() => 'ample');",
  'p.catch(() => []);',
  'p.catch(ignore);',
  'p.then((a) => f(a, [b, c]), () => {});',
  'p.then(\n  use,\n  () => undefined, // Why.\n);',
]) {
  const problem =
    'workers/a.ts:2: a dropped rejection; handle it, record an event, or give the reason to harmless()';
  rejects(checkDroppedErrors, JSON.stringify(code), { 'workers/a.ts': `\n${code}` }, problem);
}
accepts(checkDroppedErrors, 'rejections that are handled, or have a reason', {
  'src/storage/wal/a.ts':
    "p.catch(harmless('it is awaited below')); p.then(() => undefined); p.then(() => null, fail);",
  'src/storage/wal/b.ts': 'p.catch(() => retry()); p.then(() => f(a, () => undefined));',
  'test/a.ts': 'p.catch(() => undefined);',
});

rejects(
  checkContracts,
  'a folder whose contract no test imports',
  {
    'src/storage/wal/index.ts': "export { a } from './a.ts';",
    'src/runtime/io/index.ts': "export { b } from './b.ts';",
    'test/storage/wal/a.test.ts': "import { a } from '../../../src/storage/wal/a.ts';",
    'test/runtime/io/b.test.ts': "import { b } from '../../../src/runtime/io/index.ts';",
  },
  'src/storage/wal/index.ts: no test imports this contract',
);
rejects(
  checkWorkers,
  'a thread entry that does work',
  { 'workers/log.ts': 'x();\n'.repeat(60) },
  'workers/log.ts: 61 lines, a thread entry has fewer than 60',
);

rejects(
  checkNativeSources,
  'two build files that differ',
  {
    'binding.gyp': "{ 'sources': ['native/kernel/a.cc', 'native/gone.cc'] } # native/no.cc",
    'native/CMakeLists.txt': 'add_library(k kernel/crc.cc)\nadd_executable(t test/t.cc)',
    'native/kernel/a.cc': '',
    'native/kernel/crc.cc': '',
    'native/prebuild/p.cc': '',
    'native/test/t.cc': '',
  },
  'native/gone.cc: listed, but there is no such file',
  'native/kernel/a.cc: not listed in native/CMakeLists.txt',
  'native/kernel/crc.cc: not listed in binding.gyp',
);
rejects(
  checkIncludeCycles,
  'a source that includes the header of its user',
  {
    'native/leveldb/a.cc': '#include "a.h"\n#include "inner/b.h"\n',
    'native/leveldb/inner/b.h': '#include "../a.h"\n',
  },
  'include cycle: native/leveldb/a -> native/leveldb/inner/b -> native/leveldb/a',
);
rejects(
  checkKernelIncludes,
  'a kernel that knows Node',
  { 'native/kernel/a.cc': '#include <cstdint>\n#include <node_api.h>\n#include "napi.h"\n' },
  'native/kernel/a.cc:2: includes node_api.h; the kernel knows no Node',
  'native/kernel/a.cc:3: includes napi.h; the kernel knows no Node',
);

rejects(
  checkLayerMap,
  'a layer map that drifted',
  {
    'src/runtime/base/a.ts': '',
    'src/runtime/odd/a.ts': '',
    'src/runtime/loose.ts': '',
    'docs/internals/DEVELOPMENT.md': '<!-- layers -->\n```text\n 0  base\n```',
  },
  `docs/internals/DEVELOPMENT.md: the layer map must be\n${printLayerMap((folder) => /^runtime(\/base)?$/.test(folder))}`,
  'src/runtime/odd: has no line in test/tidy/layers.ts',
  'src/runtime/loose.ts: has no line in test/tidy/layers.ts',
  'src/runtime: has no README.md',
);
rejects(
  checkLinks,
  'a dead link and a dead anchor',
  {
    'docs/A.md':
      '[a](../src/storage/wal/gone.ts) [b](B.md#other) [c](https://example.org) [d](B.md#one-two)',
    'docs/B.md': '# One: two',
  },
  'docs/A.md: the link ../src/storage/wal/gone.ts leads nowhere',
  'docs/A.md: the link B.md#other names no heading',
);
rejects(
  checkPackedLinks,
  'links that leave the package',
  {
    'package.json': JSON.stringify({ files: ['docs', 'protos/**/*.proto'] }),
    'README.md': '[a](docs/A.md#b) [b](protos/v1) [c](protos/generate.mjs)',
    'docs/A.md': '[a](../src/a.ts) [b](../README.md) [c](#d) [e](../protos/v1/a.proto)',
    'protos/v1/a.proto': '',
    'protos/generate.mjs': '',
    'src/a.ts': '',
    'test/README.md': '[a](../src/a.ts)',
  },
  'README.md: the package lacks protos/generate.mjs; name it as code, without a link',
  'docs/A.md: the package lacks src/a.ts; name it as code, without a link',
);
rejects(
  checkNamedPaths,
  'a path that is gone',
  { 'docs/A.md': '`src/a.ts` `src/` `src/b.ts` `src/*.ts`', 'src/a.ts': '' },
  'docs/A.md: src/b.ts does not exist',
);
rejects(
  checkFormats,
  'a format that is listed and not drawn',
  {
    'docs/internals/FORMATS.md': '`src/storage/wal/record.ts` `src/storage/wal/batch.ts`',
    'src/storage/wal/record.ts': '/** A record. */ const x = a | b | c;',
    'src/storage/wal/batch.ts': '/**\n *   | crc u32 | length u32 |\n */',
  },
  'src/storage/wal/record.ts: listed as a format, and draws no bytes',
);
rejects(
  checkFormats,
  'an empty index of formats',
  { 'docs/internals/FORMATS.md': '' },
  'docs/internals/FORMATS.md: lists no format',
);
rejects(
  checkPackageFiles,
  'a file list with gaps and ghosts',
  {
    'package.json': JSON.stringify({
      bin: { themis: './dist/cli/main.js' },
      exports: { '.': { default: './dist/src/index.js' }, './package.json': './package.json' },
      files: ['dist/bundle', 'dist/src', 'docs', 'ghost'],
    }),
    'docs/A.md': '',
  },
  'package.json: `files` leaves out prebuilds',
  'package.json: `files` leaves out CHANGELOG.md',
  'package.json: `files` leaves out dist/cli/main.js',
  'package.json: `files` names ghost, which does not exist',
);

rejects(
  checkLock,
  'a lock that lacks a platform or names a registry',
  {
    'package-lock.json': JSON.stringify({
      packages: {
        '': { dependencies: { a: '1', gone: '1' } },
        'node_modules/a': { dependencies: { b: '1', c: '1' }, optionalDependencies: { win: '1' } },
        'node_modules/a/node_modules/b': { dependencies: { c: '1' } },
        'node_modules/c': { resolved: 'https://example.org/c.tgz' },
      },
    }),
  },
  'package-lock.json: gone, which the package needs, is not locked',
  'package-lock.json: win, which node_modules/a needs, is not locked',
  'package-lock.json: node_modules/c names its registry',
);

rejects(
  checkVersion,
  'a copy of the version that was not raised',
  {
    'package.json': '{ "version": "2.0.0" }',
    'CHANGELOG.md': '# Changelog\n\n## 2.0.0\n\n## 1.0.0\n',
    'deploy/helm/Chart.yaml': 'apiVersion: v2\nversion: 2.0.0\nappVersion: 1.0.0\n',
  },
  'deploy/helm/Chart.yaml: has version 1.0.0, and package.json 2.0.0',
);

test('an exception excuses its subject, and one that excuses nothing is found', () => {
  const problems = ['src/a.ts: x', 'src/b.ts:3: y'];
  const exception = (subject: string) => ({ rule: 'size' as const, subject, reason: '' });
  assert.equal(applyExceptions('size', problems, [exception('src/b.ts')]), ['src/a.ts: x']);
  assert.equal(applyExceptions('size', [], [exception('src/b.ts')]), [
    'src/b.ts: its exception excuses nothing',
  ]);
  assert.equal(applyExceptions('dead', problems, [exception('src/b.ts')]), problems);
});

rejects(
  checkTypeNames,
  'a name of two types, exported or not',
  {
    'src/storage/wal/a.ts': 'export class Entry {}',
    'src/storage/state/b.ts': '\ninterface Entry {}',
  },
  'src/storage/state/b.ts:2: src/storage/wal/a.ts has a type Entry; rename one',
);
accepts(checkTypeNames, 'the name of a type in an import, a comment and a test', {
  'src/storage/wal/a.ts': 'export type Entry = number;',
  'src/storage/wal/b.ts': "import {\n  type Entry,\n} from './a.ts';\n/*\ntype Entry\n*/",
  'test/storage/wal/a.ts': 'type Entry = string;',
});

rejects(
  checkCommentOpenings,
  'a comment that begins with a pronoun',
  {
    'src/storage/wal/a.ts': '/**\n * What waits.\n */\nrun(); // Whoever asks gets it.',
    'native/a.cc': '/* Who leads. */',
  },
  'src/storage/wal/a.ts:1: a comment begins with What; name the thing or actor',
  'src/storage/wal/a.ts:4: a comment begins with Whoever; name the thing or actor',
  'native/a.cc:1: a comment begins with Who; name the thing or actor',
);
accepts(checkCommentOpenings, 'such a word in a string, a longer word or a test', {
  'src/storage/wal/a.ts': "// Whole blocks.\nconst text = '// What';",
  'test/storage/wal/a.ts': '// What waits.',
});

test('the mask keeps code and lines, and blanks comments, strings, templates and patterns', () => {
  const cases: readonly (readonly [string, string])[] = [
    ["a('b\\'c') // d", "a('    ')     "],
    ['a /* b\nc */ d', 'a     \n     d'],
    ['`a ${b({ c: `d` })} e`', '`  ${b({ c: ` ` })}  `'],
    ['x = /a[/"]b/g; "c"', 'x = /      /g; " "'],
    ['x = a / b / c', 'x = a / b / c'],
    ['return /"/.test(y)', 'return / /.test(y)'],
    ['else return /"/.test(y)', 'else return / /.test(y)'],
    ['returned / "a"', 'returned / " "'],
  ];
  for (const [text, code] of cases) assert.is(mask(text).code, code);
  assert.is(mask('a // b').comments, '  // b');
});

test('functions are told from blocks, calls and ternaries', () => {
  const lengths = (code: string): number[] => functionsIn(code).map(({ lines }) => lines);
  assert.equal(lengths('if (a) {\n}\nfor (;;) {\n}\nswitch (a) {\n}'), []);
  assert.equal(lengths('f(a);\nconst b = (c) ? { d: 1 } : {};'), []);
  assert.equal(lengths('class A {\n  #m(a: string): Map<string, () => void> {\n  }\n}'), [2]);
  assert.equal(lengths('const f = (a): a is { b: 1 } => {\n\n};'), [3]);
  assert.equal(lengths('const f = a => {\n};'), [2]);
});

test('every check has a bad input above', () => {
  for (const { says, run } of checks) assert.ok(tested.has(run), says);
});

test.run();
