/**
 * `npm run build`: runs the steps below in their order, and notes in `dist` what each has read.
 *
 * The scripts for tests pass `--stale`. Only the steps whose sources have changed then run, and they
 * wait while another run of this checkout holds `dist` (test/runner/hold-dist.ts). `--without` leaves out
 * one step.
 */
import { spawnSync } from 'node:child_process';
import { hash } from 'node:crypto';
import fs from 'node:fs';
import { basename } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { setTimeout } from 'node:timers/promises';
import { parseArgs } from 'node:util';

const bundled = ['{src,workers,scripts}/**', 'bench/**/*.ts'];

const allSteps = {
  addon: { sources: ['native/**', 'binding.gyp'], command: ['native/build.mjs'] },
  protos: { sources: ['protos/**'], command: ['protos/generate.mjs'] },
  wasm: {
    sources: ['src/runtime/kernel/*.wat', 'scripts/compile-wat.mjs'],
    command: ['scripts/compile-wat.mjs'],
  },
  bundle: { sources: bundled, command: ['scripts/bundle.mjs'] },
  // They lie in the folder of the bundle, which the step before empties.
  declarations: { sources: [...bundled, 'tsconfig.json'], command: ['scripts/declarations.mjs'] },
};

const { values: flags } = parseArgs({
  options: { stale: { type: 'boolean' }, without: { type: 'string' } },
});
const steps = Object.entries(allSteps).filter(([name]) => name !== flags.without);

const notesPath = 'dist/.built.json';
const sqliteBusy = 5;

/** Changes when a source of the step is written, added or deleted. */
function fingerprintOf({ sources }) {
  const exclude = (path) => basename(path) === 'node_modules';
  const lines = fs.globSync([...sources, 'package*.json'], { exclude }).flatMap((path) => {
    const stats = fs.statSync(path, { throwIfNoEntry: false });
    return stats?.isFile() ? `${path} ${stats.size} ${stats.mtimeMs}` : [];
  });
  return hash('sha256', lines.sort().join('\n'));
}

function readNotes() {
  return fs.existsSync(notesPath) ? JSON.parse(fs.readFileSync(notesPath, 'utf8')) : {};
}

function note(name, fingerprint) {
  const notes = { ...readNotes(), [name]: fingerprint };
  fs.mkdirSync('dist', { recursive: true });
  fs.writeFileSync(`${notesPath}.${process.pid}`, JSON.stringify(notes));
  fs.renameSync(`${notesPath}.${process.pid}`, notesPath);
}

function build(isForced) {
  for (const [name, step] of steps) {
    // Taken before the step, so that an edit during the step makes it stale again.
    const fingerprint = fingerprintOf(step);
    if (!isForced && readNotes()[name] === fingerprint) continue;
    if (!isForced) console.error(`build: ${name}`);
    note(name, null);
    const { status } = spawnSync(process.execPath, step.command, { stdio: 'inherit' });
    if (status !== 0) process.exit(status ?? 1);
    note(name, fingerprint);
  }
}

/** Polls, because a waiting writer of SQLite would block the runs that a running test starts. */
async function lockDist() {
  fs.mkdirSync('build', { recursive: true });
  const lock = new DatabaseSync('build/dist.lock');
  for (let tries = 0; ; tries++) {
    try {
      lock.exec('BEGIN EXCLUSIVE');
      return lock;
    } catch (error) {
      if (error.errcode !== sqliteBusy) throw error;
    }
    if (!isStale()) return lock;
    if (tries === 0) console.error('build: dist is stale, and waits for another run that uses it');
    await setTimeout(500);
  }
}

function isStale() {
  const notes = readNotes();
  return steps.some(([name, step]) => notes[name] !== fingerprintOf(step));
}

if (!flags.stale) build(true);
else if (isStale()) {
  using lock = await lockDist();
  if (lock.isTransaction) build(false);
}
