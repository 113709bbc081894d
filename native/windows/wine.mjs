/**
 * Runs Node.js for Windows under Wine: `node native/windows/wine.mjs program.js arguments`. The
 * root of this machine is its drive Z:. Unless the output goes to a file, it is printed at the end.
 */
import { spawnSync } from 'node:child_process';
import {
  closeSync,
  existsSync,
  fstatSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const home = join(import.meta.dirname, '..', '..', 'build', 'windows');
export const windowsNode = join(home, 'node', 'node.exe');

const env = {
  ...process.env,
  WINEPREFIX: join(home, 'wine'),
  WINEDEBUG: '-all',
  // Otherwise Wine offers to download Mono and Gecko.
  WINEDLLOVERRIDES: 'mscoree,mshtml=',
};

/** V8 dies in the `VirtualAlloc2` of Wine 8, and does without the call if it finds none. */
function hideVirtualAlloc2() {
  const program = readFileSync(windowsNode);
  const at = program.indexOf('VirtualAlloc2\0');
  if (at < 0) return;
  program.write('VirtualAlloc_', at);
  writeFileSync(windowsNode, program);
}

/** Node.js cannot use a pipe or terminal of Linux as a standard stream, but it can use a file. */
function runInto(file, words) {
  // Node.js refuses Wine's default, Windows 7.
  if (!existsSync(env.WINEPREFIX)) spawnSync('wine', ['winecfg', '-v', 'win10'], { env });
  hideVirtualAlloc2();
  const stdio = ['ignore', file, file];
  const { status, error } = spawnSync('wine', [windowsNode, ...words], { env, stdio });
  if (error !== undefined) throw error;
  return status ?? 1;
}

function runAndPrint(words) {
  const folder = mkdtempSync(join(tmpdir(), 'themis-wine-'));
  const file = openSync(join(folder, 'output'), 'a');
  try {
    return runInto(file, words);
  } finally {
    closeSync(file);
    process.stdout.write(readFileSync(join(folder, 'output')));
    rmSync(folder, { recursive: true });
  }
}

if (process.argv[1] === import.meta.filename) {
  const words = process.argv.slice(2);
  process.exitCode = fstatSync(1).isFile() ? runInto(1, words) : runAndPrint(words);
}
