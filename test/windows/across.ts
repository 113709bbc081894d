/** Linux and Windows together: a store that is carried between them, a client, and the commands. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { Nodes } from '../promises/nodes.ts';
import { repository } from '../runner/execute.ts';
import type { Visit } from './visit-child.ts';
import { buildWindowsAddon, runOnLinux, runUnderWine } from './wine.ts';

const child = join(import.meta.dirname, 'visit-child.ts');
const themis = join(repository, 'dist/bundle/admin/cli/main.js');

async function visit(run: typeof runOnLinux, job: Visit): Promise<void> {
  const { output } = await run(child, JSON.stringify(job));
  assert.is(output, 'written\n', `visit ${job.number}: ${output}`);
}

test.before(buildWindowsAddon);

test('a store is carried back and forth after kills, with and without the addon', async () => {
  const store = join(temporaryFolder(), 'data');
  const portable = { kernel: 'portable', coder: 'portable' } as const;
  const visits = [
    [runUnderWine, {}],
    [runOnLinux, {}],
    [runUnderWine, portable],
    [runUnderWine, {}],
    [runOnLinux, {}],
  ] as const;
  for (const [number, [run, options]] of visits.entries()) {
    await visit(run, { store, number, options });
  }
});

test('a client on Windows uses nodes on Linux', async () => {
  const nodes = await Nodes.found(3);
  try {
    for (const [number, run] of [runUnderWine, runOnLinux, runUnderWine].entries()) {
      await visit(run, { store: [...nodes.addresses], number });
    }
  } finally {
    await nodes.close();
  }
});

test('the commands for stores work with the paths of Windows', async () => {
  const root = join(temporaryFolder(), 'a folder');
  mkdirSync(root);
  const at = (name: string): string => `Z:${join(root, name).replaceAll('/', '\\')}`;
  const [contents, dir] = [Buffer.alloc(300_000, 'large'), ['--dir', at('data')]];
  writeFileSync(join(root, 'in'), contents);
  const commands: (readonly [words: string[], printed?: string])[] = [
    [['put', 'key', 'the value', ...dir]],
    [['object', 'put', 'large', at('in'), ...dir]],
    [['scan', '--prefix', 'k', ...dir], 'the value'],
    [['backup', at('backup'), ...dir]],
    [['restore', at('backup'), '--dir', at('restored')]],
    [['object', 'get', 'large', at('out'), '--dir', at('restored')]],
    [['scrub', ...dir]],
    [['compact', ...dir]],
    [['status', ...dir], 'healthy'],
    [['doctor', ...dir], 'win32 x64'],
  ];
  for (const [words, printed = ''] of commands) {
    const { code, output } = await runUnderWine(themis, ...words);
    assert.ok(code === 0 && output.includes(printed), `${words[0]}: ${code}: ${output}`);
  }
  assert.ok(readFileSync(join(root, 'out')).equals(contents));
  assert.match((await runUnderWine(themis, 'chaos', 'run', '--all')).output, 'needs the signals');
});

test.run();
