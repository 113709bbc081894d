/** scripts/build.mjs in a checkout whose steps only say that they ran. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { repository } from './execute.ts';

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
  const failure = 'process.exitCode = +(await import("node:fs")).existsSync("type-error")';
  write('scripts/declarations.mjs', `console.log("declarations"); ${failure}`);
  write('src/a.ts', '');
  assert.is(build(), 'addon protos wasm bundle declarations');
  write('test/README.md', '');
  assert.is(build('--stale'), '');
  write('src/b.ts', '');
  write('type-error', '');
  assert.is(build('--stale'), 'bundle declarations 1');
  rmSync(join(cwd, 'type-error'));
  assert.is(build('--stale'), 'declarations');
});

test('a test needs no build, and a step can be left out', () => {
  write('test/a.test.ts', '');
  assert.is(build('--stale'), '');
  rmSync(join(cwd, 'src/b.ts'));
  assert.is(build('--stale', '--without', 'declarations'), 'bundle');
  assert.is(build('--stale'), 'declarations');
});

test('a stale build waits until the run that holds dist has ended, even by a kill', async () => {
  const holding = `const { holdDist } = await import('${import.meta.resolve('./hold-dist.ts')}');
    holdDist('.'); console.log('held'); process.stdin.resume();`;
  const hold = ['--input-type=module', '-e', holding];
  const run = spawn(process.execPath, hold, { cwd });
  try {
    await once(run.stdout, 'data');
    assert.is(build('--stale'), '', 'a second run does not wait for a fresh dist');
    write('tsconfig.json', '');
    const building = spawn(process.execPath, [script, '--stale'], { cwd });
    assert.match(`${await once(building.stderr, 'data')}`, 'waits for another run');
    assert.is(`${spawnSync(process.execPath, hold, { cwd }).stdout}`, 'held\n', 'a nested run');
    assert.is(building.stdout.read(), null);
    run.kill('SIGKILL');
    assert.equal(
      await Promise.all([building.stdout.toArray().then(String), once(building, 'exit')]),
      ['declarations\n', [0, null]],
    );
  } finally {
    run.kill('SIGKILL');
  }
});

test.run();
