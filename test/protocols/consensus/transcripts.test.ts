/**
 * Directed scenarios: every file of transcripts/ has commands and the full output that they must
 * have. `node test/protocols/consensus/transcripts.test.ts --rewrite` writes the output anew,
 * to be read before it is committed.
 */

import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { testProbes } from '../../simulation/probe-table.ts';
import { Transcript } from './transcript-commands.ts';

const folder = join(import.meta.dirname, 'transcripts');
const names = readdirSync(folder).filter((name) => name.endsWith('.txt'));

/** The transcript as it must be: comments and commands stay, outputs are made. */
function performed(text: string): string {
  const transcript = new Transcript();
  const lines: string[] = [];
  for (const line of text.split('\n')) {
    if (line.startsWith('#') || line === '') lines.push(line);
    if (!line.startsWith('> ')) continue;
    lines.push(line, ...transcript.run(line.slice(2)).map((output) => `  ${output}`));
  }
  return `${lines.join('\n').trimEnd()}\n`;
}

for (const name of names) {
  test(name, () => {
    const path = join(folder, name);
    const text = readFileSync(path, 'utf8');
    const now = performed(text);
    if (process.argv.includes('--rewrite')) writeFileSync(path, now);
    else assert.fixture(now, text);
  });
}

test('there are at least sixty scenarios, and each says what it proves', () => {
  assert.ok(names.length >= 60, `${names.length} scenarios`);
  for (const name of names) assert.match(readFileSync(join(folder, name), 'utf8'), /^# /);
});

testProbes(test, import.meta.url);
test.run();
