/**
 * `npm run test:tarball`: installs a tarball without scripts into an empty project, and runs the
 * README's example and `themis demo` there. It fails unless the addon of the tarball does the work.
 *
 *   node scripts/try-tarball.mjs <tarball> [--folder <parent>] [-- <command that starts Node.js>]
 *
 * The project and all data lie in a new folder below `--folder`, which stays after a failure.
 * This Node.js installs. The command runs the programs, such as `-- wine /path/to/node.exe`.
 */
import { spawnSync } from 'node:child_process';
import {
  closeSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { transformSync } from 'esbuild';

const commandMsMax = 900_000;
const installed = 'node_modules/themis-engine';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { folder: { type: 'string', default: tmpdir() } },
});
const [tarball, ...given] = positionals;
if (tarball === undefined) {
  console.error('Usage: npm run test:tarball -- <tarball> [--folder <parent>] [-- <node command>]');
  process.exit(2);
}
const node = given.length > 0 ? given : [process.execPath];

// npm runs scripts in the checkout, and names the caller's folder in INIT_CWD.
const fromCaller = (path) => resolve(process.env.INIT_CWD ?? '.', path);
mkdirSync(fromCaller(values.folder), { recursive: true });
const project = mkdtempSync(join(fromCaller(values.folder), 'themis-'));

/**
 * Returns all output of a command in the project, or throws it. The output goes to a file, and
 * callers pass relative paths: under Wine, Node.js can use neither pipes nor paths of Linux.
 */
function run([program, ...words], options = {}) {
  const path = join(project, 'output');
  const file = openSync(path, 'w');
  const stdio = ['ignore', file, file];
  const { status, signal, error } = spawnSync(program, words, {
    cwd: project,
    stdio,
    timeout: commandMsMax,
    ...options,
  });
  closeSync(file);
  const output = readFileSync(path, 'utf8').replaceAll('\r\n', '\n');
  if (status === 0) return output;
  throw new Error(`${error?.message ?? signal ?? `exit code ${status}`}\n${output}`);
}

function runProgram(name, text) {
  writeFileSync(join(project, name), text);
  return run([...node, name]).trim();
}

function install() {
  const dependencies = { 'themis-engine': `file:${fromCaller(tarball)}` };
  writeFileSync(join(project, 'package.json'), JSON.stringify({ private: true, dependencies }));
  // On Windows, npm is a batch file, which only a shell starts.
  run(['npm install --ignore-scripts --prefer-offline --no-audit --no-fund'], { shell: true });
  return JSON.parse(readFileSync(join(project, installed, 'package.json'), 'utf8')).version;
}

/** A forced `addon` is refused where none loads. */
function requireAddon() {
  return runProgram(
    'addon.mjs',
    `import assert from 'node:assert/strict';
    import { open } from 'themis-engine';
    const db = await open('./probe', { kernel: 'addon', coder: 'addon' });
    const [{ kernel }, { caveats }] = [await db.info(), await db.health()];
    await db.close();
    assert.deepEqual(caveats.filter((text) => text.includes('addon')), []);
    console.log(kernel.name, 'on', process.platform, process.arch, process.version);`,
  );
}

/** The example must print its `// =>` comments, and nothing else. */
function runExample() {
  const readme = readFileSync(join(project, installed, 'README.md'), 'utf8');
  const example = /^```ts\n(.*?)^```/ms.exec(readme)[1];
  const expected = example.match(/(?<=\/\/ => ).*/g).join('\n');
  const printed = runProgram('example.mjs', transformSync(example, { loader: 'ts' }).code);
  if (printed !== expected) throw new Error(`it must print ${expected}, and printed\n${printed}`);
  return printed;
}

function runDemo() {
  const { bin } = JSON.parse(readFileSync(join(project, installed, 'package.json'), 'utf8'));
  const flags = ['--dir', 'demo', '--kernel', 'addon', '--coder', 'addon'];
  return `\n${run([...node, `${installed}/${bin.themis}`, 'demo', ...flags]).trim()}`;
}

const steps = { install, addon: requireAddon, example: runExample, demo: runDemo };
let passed = 0;
let failed = 0;
for (const [name, step] of Object.entries(steps)) {
  try {
    console.log(`ok   ${name}: ${step()}`);
    passed++;
  } catch (error) {
    console.log(`FAIL ${name}: ${error.message}\nThe project stays in ${project}`);
    failed++;
    break;
  }
}
if (failed === 0) rmSync(project, { recursive: true, maxRetries: 5 });
console.log(`${passed} passed, ${failed} failed`);
process.exitCode = failed;
