/** The tables of docs/reference/OPTIONS.md are those of the code: every option, and every error. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { errorCodes } from '../../src/runtime/base/errors.js';
import { type Option, optionTable, rangeText } from '../../src/runtime/config/index.js';
import { engineFlags } from '../../src/tools/cli/common/engine-flags.js';
import { flagDescription } from '../../src/tools/cli/common/flag.js';
import { nodeEngineFlags, nodeFlags } from '../../src/tools/cli/node/flags.js';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const page = readFileSync(join(root, 'docs/reference/OPTIONS.md'), 'utf8');

function optionRow({ name, range, default: value, help }: Option): string {
  const byDefault = value === null ? '' : `; default ${sizeText(range.kind, value)}`;
  return `| \`${name}\` | ${help} | ${rangeText(range)}${byDefault} |`;
}

function sizeText(kind: string, value: unknown): string {
  if (kind !== 'bytes' || typeof value !== 'number') return String(value);
  return rangeText({ kind: 'bytes', min: value, max: value }).split(' to ')[0] as string;
}

function assertListed(rows: readonly string[]): void {
  const missing = rows.filter((row) => !page.includes(`\n${row}\n`));
  assert.is(missing.join('\n'), '', 'rows that docs/reference/OPTIONS.md lacks');
}

/** The meaning of a code is the comment beside it. */
function errorRows(): string[] {
  const registry = readFileSync(join(root, 'src/runtime/base/errors.ts'), 'utf8');
  const lines = registry.matchAll(/^ {2}(\w+): \{ retryable: (\w+),.* \}, \/\/ (.*)$/gm);
  return [...lines].map(([, code, retryable, meaning]) => {
    return `| \`${code}\` | ${retryable === 'true' ? 'yes' : ''} | ${meaning} |`;
  });
}

test('the reference lists every option as it is', () => {
  const rows = optionTable.filter(({ name }) => name !== 'location').map(optionRow);
  assertListed(rows);
});

test('the reference lists every setting of a node as it is', () => {
  const own = nodeFlags.filter((flag) => !engineFlags.includes(flag));
  assertListed(own.map((flag) => `| \`${flag.key}\` | ${flagDescription(flag)} |`));
  const words = page.replaceAll('\n', ' ');
  for (const { key } of nodeEngineFlags) assert.match(words, `\`${key}\``);
});

test('the reference lists every error code as it is', () => {
  const rows = errorRows();
  assert.is(rows.length, Object.keys(errorCodes).length);
  assertListed(rows);
});

test.run();
