/**
 * Writes a patch of LevelDB from edited sources (../README.md). It needs git, to compare files.
 *
 *   node native/leveldb/patch.mjs edit NN-name   makes build/NN-name: the sources up to that patch
 *   node native/leveldb/patch.mjs save NN-name   writes the edits there to patches/NN-name.patch
 */
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  buildFolder,
  patchedSources,
  patchFolder,
  patchNames,
  readPatch,
  writeSources,
} from './sources.mjs';
import { parseDiff, placesOf } from './unified-diff.mjs';

const newHeader = 'Why LevelDB needs this change.\n\nTest: the test that fails without it\n';
const contextLinesMax = 20;

/** The diff from `text` to the file `edited`, with the least context that makes each hunk unique. */
function diffOf(path, text, edited) {
  for (let context = 1; context <= contextLinesMax; context += 1) {
    const options = ['--no-index', '--no-color', '--no-ext-diff', `--unified=${context}`];
    const git = spawnSync('git', ['diff', ...options, '-', edited], {
      input: text,
      encoding: 'utf8',
    });
    if (git.status !== 1) throw new Error(`git diff failed: ${git.error ?? git.stderr}`);
    const hunks = git.stdout
      .slice(git.stdout.indexOf('\n@@') + 1)
      .replace(/^(@@ .*? @@).*$/gm, '$1')
      .replace(/^ $/gm, '');
    const diff = `--- a/${path}\n+++ b/${path}\n${hunks}`;
    const isUnique = ({ before }) => placesOf(before, text.split('\n')).length === 1;
    if (parseDiff(diff).hunks.every(isUnique)) return diff;
  }
  throw new Error(`No context tells the edited places of ${path} from others.`);
}

const patchesBefore = (name) => patchNames().filter((other) => other < name);

/** Saving over other earlier patches than those of `edit` would undo their difference. */
const baseOf = (name) => JSON.stringify(patchesBefore(name).map((one) => readPatch(one).hunks));

function edit(name, folder) {
  writeSources(folder, patchedSources(patchNames().filter((other) => other <= name)));
  writeFileSync(join(folder, 'base.json'), baseOf(name));
  console.log(`Edit the files in ${folder}, then save.`);
}

function save(name, folder) {
  if (readFileSync(join(folder, 'base.json'), 'utf8') !== baseOf(name)) {
    throw new Error('Earlier patches have changed since `edit`. Save before you pull or rebase.');
  }
  const diffs = [...patchedSources(patchesBefore(name))]
    .filter(([path, text]) => readFileSync(join(folder, path), 'utf8') !== text)
    .map(([path, text]) => diffOf(path, text, join(folder, path)));
  if (diffs.length === 0) throw new Error(`Nothing was edited in ${folder}.`);
  const header = patchNames().includes(name) ? readPatch(name).header : newHeader;
  const file = join(patchFolder, `${name}.patch`);
  writeFileSync(file, `${header}\n${diffs.join('')}`);
  console.log(header === newHeader ? `Write the reason and the test into ${file}.` : file);
  // Throws if a later patch no longer applies.
  patchedSources();
}

const [verb, name = ''] = process.argv.slice(2);
const command = { edit, save }[verb];
if (command === undefined || !/^\d\d-[a-z0-9-]+$/.test(name)) {
  console.error('usage: node native/leveldb/patch.mjs edit|save NN-name');
  process.exit(2);
}
command(name, join(buildFolder, name));
