/** scripts/build.mjs in a checkout whose steps only say that they ran. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { temporaryFolder } from '../fixtures/temporary-folder.js';
import { repository } from './execute.js';

const script = join(repository, 'scripts', 'build.mjs');
const cwd = temporaryFolder();

function write(path: string, text: string): void {
  mkdirSync(dirname(join(cwd, path)), { recursive: true });
  writeFileSync(join(cwd, path), text);
}

/** The steps that ran, and the exit code unless it is 0. */
function build(...words: string[]): string {
  const { stdout, status } = spawnSync(process.execPath, [script, ...words], { cwd });
  return `${stdout}${status === 0 ? '' : status}`.trim().replaceAll('\n', ' ');
}

test('only the steps with changed sources run, until they succeed', () => {
  write('native/build.mjs', 'console.log("addon")');
  write('protos/generate.mjs', 'console.log("protos")');
  write('scripts/compile-wat.mjs', 'console.log("wasm")');
  write('scripts/bundle.mjs', 'console.log("bundle")');
  const failure = 'process.exitCode = Number(require("node:fs").existsSync("type-error"))';
  write('node_modules/typescript/bin/tsc', `console.log("compile"); ${failure}`);
  write('src/a.ts', '');
  assert.is(build(), 'addon protos wasm compile bundle');
  write('test/README.md', '');
  assert.is(build('--stale'), '');
  write('test/a.test.ts', '');
  write('type-error', '');
  assert.is(build('--stale'), 'compile 1');
  rmSync(join(cwd, 'type-error'));
  assert.is(build('--stale'), 'compile');
});

test('the output of a deleted source is deleted', () => {
  const outputs = ['src/a.js', 'src/a.js.map', 'test/a.test.js', 'test/a.test.js.map'];
  for (const path of outputs) write(`dist/${path}`, '');
  rmSync(join(cwd, 'src/a.ts'));
  assert.is(build('--stale'), 'compile bundle');
  const kept = outputs.filter((path) => existsSync(join(cwd, 'dist', path)));
  assert.equal(kept, ['test/a.test.js', 'test/a.test.js.map']);
});

test('a stale build waits until the run that holds dist has ended, even by a kill', async () => {
  const holding = `const { holdDist } = await import('${import.meta.resolve('./hold-dist.js')}');
    holdDist('.'); console.log('held'); process.stdin.resume();`;
  const hold = ['--input-type=module', '-e', holding];
  const run = spawn(process.execPath, hold, { cwd });
  try {
    await once(run.stdout, 'data');
    assert.is(build('--stale'), '', 'a second run does not wait for a fresh dist');
    write('test/b.test.ts', '');
    const building = spawn(process.execPath, [script, '--stale'], { cwd });
    assert.match(`${await once(building.stderr, 'data')}`, 'waits for another run');
    assert.is(`${spawnSync(process.execPath, hold, { cwd }).stdout}`, 'held\n', 'a nested run');
    assert.is(building.stdout.read(), null);
    run.kill('SIGKILL');
    assert.equal(
      await Promise.all([building.stdout.toArray().then(String), once(building, 'exit')]),
      ['compile\n', [0, null]],
    );
  } finally {
    run.kill('SIGKILL');
  }
});

test.run();
