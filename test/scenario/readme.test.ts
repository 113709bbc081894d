/** Every JavaScript example outside docs/learn runs as it stands there. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { blocksOf, isLesson, pages, root, runnable } from '../manual/pages.ts';

const readme = pages.get('README.md') ?? '';

test('the first screen says how to run the demo and the tests', () => {
  const firstScreen = readme.split('\n').slice(0, 30).join('\n');
  assert.match(firstScreen, /^npm ci && npm start\b/m);
  assert.match(firstScreen, /^npm ci && npm test\b/m);
});

/** Surrounds an example with the cluster or the folder that its page takes for granted. */
const settings: Readonly<Record<string, (example: string) => string>> = {
  'docs/CLIENT.md': withNode,
  'docs/learn/MIGRATION.md': (example) => `
    const old = new ClassicLevel('./old');
    await old.put('tea', '3');
    await old.close();
    ${example}
    const copy = await open('./data');
    console.log(await copy.get('tea')); // => 3
    await copy.close();`,
};

/** A node on loopback takes the place of the example's addresses. */
function withNode(example: string): string {
  const local = example.replace(/connect\('[^']*'/, 'connect(node.address');
  assert.is.not(local, example);
  return `
    import { execFileSync } from 'node:child_process';
    import { startNode } from 'themis-engine';
    const themis = './node_modules/themis-engine/dist/bundle/admin/cli/main.js';
    execFileSync(process.execPath, [themis, 'cert', 'init']);
    const certificates = './certs';
    const node = await startNode({ directory: './n1', listen: '127.0.0.1:0', certificates });
    await node.whenReady();
    ${local}
    await node.stop();`;
}

/** Their examples in TypeScript are whole programs, too. */
const typedPages = new Set(['README.md', 'docs/learn/FILES.md']);

const examples = [...pages]
  .filter(([page]) => !isLesson(page))
  .flatMap(([page, text]) =>
    blocksOf(text, 'js', 'mjs', 'cjs', 'javascript', typedPages.has(page) ? 'ts' : 'js').map(
      (code, at) => ({ page, code, at }),
    ),
  );

test('the examples are found', () => assert.ok(examples.length >= 18));

for (const { page, code, at } of examples) {
  test(`example ${at + 1} of ${page} prints what its comments say`, () => {
    runExample(settings[page]?.(code) ?? code);
  });
}

function runExample(example: string): void {
  const expected = [...example.matchAll(/\/\/ => (.*)$/gm)].map((match) => match[1]);
  assert.ok(expected.length > 0, 'an example prints something');
  const folder = temporaryFolder();
  mkdirSync(join(folder, 'node_modules'));
  symlinkSync(root, join(folder, 'node_modules', 'themis-engine'), 'dir');
  for (const name of ['classic-level', 'prom-client']) {
    symlinkSync(join(root, 'node_modules', name), join(folder, 'node_modules', name), 'dir');
  }
  writeFileSync(join(folder, 'example.mjs'), runnable(example));
  const printed = execFileSync(process.execPath, ['example.mjs'], {
    cwd: folder,
    encoding: 'utf8',
    timeout: 60_000,
  });
  assert.equal(printed.trimEnd().split('\n'), expected);
}

test.run();
