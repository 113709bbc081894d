/**
 * `npm run release`: packs a tarball, and keeps it only if the addon of every promised platform is
 * in it and works. The addon of another processor runs under qemu, in that platform's Node from the
 * npm package `node-<platform>`, and that of Windows under Wine. Nothing here can run those of
 * macOS, so darwin/check.mjs inspects them. With a tarball as its argument, it only checks that
 * one.
 */
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { macosProblems } from './darwin/check.mjs';
import { missingBuildTools, platforms, runs } from './platforms.mjs';
import { windowsNode } from './windows/wine.mjs';

const root = dirname(import.meta.dirname);
/** Inside the checkout, so that the unpacked package finds its dependencies. */
const work = join(root, 'build', 'packed');
const commandMsMax = 3_600_000;

const isOwn = ({ name }) => name === `${process.platform}-${process.arch}`;
const packedAddon = ({ name }) => join(work, 'package', 'prebuilds', name, 'themis.node');

/** Standard output of the command. Throws when it fails. */
function run(command, args, cwd = root) {
  const stdio = ['ignore', 'pipe', 'inherit'];
  return execFileSync(command, args, { cwd, stdio, encoding: 'utf8', timeout: commandMsMax });
}

/** `problemsOf` returns the sentences for one platform. */
function failOn(problemsOf) {
  const lines = platforms.flatMap((one) => problemsOf(one).map((why) => `${one.name}: ${why}`));
  if (lines.length === 0) return;
  for (const line of lines) process.stderr.write(`themis: no release: ${line}\n`);
  process.exit(1);
}

function missingEmulator(platform) {
  if (platform.system === 'Darwin') return [];
  if (platform.system === 'Windows') {
    const advice = '`npm run test:nightly -- --install windows` installs both';
    const isThere = runs('wine') && existsSync(windowsNode);
    return isThere ? [] : [`no Wine, or no Node.js for Windows (${advice})`];
  }
  const qemu = `qemu-${platform.machine}`;
  return isOwn(platform) || runs(qemu) ? [] : [`no ${qemu} found (Debian has it in qemu-user)`];
}

/** The path of the tarball that `npm pack` makes of the checkout, or of a published package. */
function pack(...published) {
  const output = run('npm', ['pack', '--silent', '--pack-destination', work, ...published]);
  return join(work, output.trim().split('\n').at(-1));
}

/** The command and its first arguments that start the platform's Node. */
function nodeOf(platform) {
  if (isOwn(platform)) return [process.execPath];
  const { name, system, machine } = platform;
  if (system === 'Windows') return [process.execPath, join(root, 'native/windows/wine.mjs')];
  const folder = join(work, name);
  mkdirSync(folder);
  run('tar', ['-xzf', pack(`node-${name}@${process.versions.node}`), 'package/bin/node'], folder);
  return [`qemu-${machine}`, '-L', `/usr/${machine}-linux-gnu`, join(folder, 'package/bin/node')];
}

function fileProblems(platform) {
  if (!existsSync(packedAddon(platform))) return ['its addon is not in the tarball'];
  if (platform.system !== 'Darwin') return [];
  const problems = macosProblems(readFileSync(packedAddon(platform)), platform.machine);
  return problems.map((problem) => `its addon ${problem}`);
}

function trialProblems(platform) {
  if (platform.system === 'Darwin' && !isOwn(platform)) {
    process.stderr.write(`themis: ${platform.name}: inspected, not run\n`);
    return [];
  }
  const [command, ...args] = nodeOf(platform);
  const trial = [join(import.meta.dirname, 'prebuild', 'trial.mjs'), join(work, 'package')];
  try {
    process.stderr.write(`themis: ${platform.name}: ${run(command, [...args, ...trial])}`);
    return [];
  } catch (error) {
    return [`its addon does not work (${error.signal ?? `exit code ${error.status}`})`];
  }
}

const [given] = process.argv.slice(2);
if (given === undefined) failOn((one) => [...missingBuildTools(one), ...missingEmulator(one)]);
rmSync(work, { recursive: true, force: true });
mkdirSync(work, { recursive: true });
const tarball = given === undefined ? pack() : resolve(given);
run('tar', ['-xzf', tarball], work);
failOn(fileProblems);
failOn(missingEmulator);
failOn(trialProblems);
if (given === undefined) cpSync(tarball, join(root, basename(tarball)));
process.stdout.write(`${given ?? basename(tarball)}\n`);
