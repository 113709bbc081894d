/** docs/reference has every option, setting and error code, with the values of the code. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { errorCodes } from '../../src/runtime/base/errors.ts';
import { type Option, optionTable, rangeText } from '../../src/runtime/config/index.ts';
import { commands } from '../../src/tools/cli/commands.ts';
import { flagDescription, flagName } from '../../src/tools/cli/common/flag.ts';
import { nodeEngineFlags, nodeFlags } from '../../src/tools/cli/node/flags.ts';
import { fieldsOf } from '../manual/api-page.ts';
import { pages } from '../manual/pages.ts';

function section(page: string, heading: string): string {
  return pages.get(`docs/${page}.md`)?.split(`# ${heading}\n`)[1]?.split('\n## ')[0] ?? '';
}

function spansOf(text: string): string[] {
  return [...text.matchAll(/`([^`\n]+)`/g)].map(([, span = '']) => span);
}

/** The other cells of each table row, for each name in its first cell. */
function rowsOf(text: string): [string, string[]][] {
  return [...text.matchAll(/^\| (`.*) \|$/gm)].flatMap(([, row = '']) => {
    const [names = '', ...cells] = row.split(' | ');
    return spansOf(names).map((name): [string, string[]] => [name, cells]);
  });
}

function numbersOf(text: string): string[] {
  return text.match(/\b\d+(?:\.\d+)*\b(?: [KMG]iB)?/g) ?? [];
}

function assertNumbers(name: string, inCode: string, inPage: string): void {
  const missing = numbersOf(inCode).filter((number) => !numbersOf(inPage).includes(number));
  assert.equal(missing, [], `numbers that the row of ${name} lacks`);
}

function defaultText({ range, default: value }: Option): string {
  if (range.kind !== 'bytes' || typeof value !== 'number') return String(value);
  return rangeText({ kind: 'bytes', min: value, max: value }).split(' to ')[0] as string;
}

test('the reference lists every option of open, with its default and its values', () => {
  const rows = rowsOf(section('reference/OPTIONS', 'Options of `open`'));
  const options = optionTable.filter(({ name }) => name !== 'location');
  assert.equal(rows.map(([name]) => name).sort(), options.map(({ name }) => name).sort());
  for (const option of options) {
    const { name, range, help } = option;
    const cells = new Map(rows).get(name) ?? [];
    const row = cells.join(' ');
    const byDefault = cells[0]?.replace(/`|(?:,| \().*/g, '');
    if (option.default !== null) assert.is(byDefault, defaultText(option), name);
    // The help has the defaults of the options that may be absent.
    assertNumbers(name, `${help} ${rangeText(range)}`, row);
    if ('min' in range) assert.match(row, rangeText(range));
    if (range.kind !== 'choice') continue;
    const isForced = name === 'kernel' || name === 'coder';
    const text = isForced ? section('reference/CALLS', 'Forcing an implementation') : row;
    for (const choice of range.choices) assert.match(text, `\`${choice}\``);
  }
});

test('the reference lists every option of connect', () => {
  const text = section('reference/OPTIONS', 'Options of `connect`');
  const fields = fieldsOf('ConnectOptions');
  assert.ok(fields.length > 0);
  for (const name of fields) assert.match(text, `\`${name}\``);
  for (const [name] of rowsOf(text)) assert.ok(fields.includes(name), name);
});

test('the reference lists every command', () => {
  const listed = spansOf(section('reference/COMMANDS', 'Command line'));
  const shown = commands.filter(({ isHidden }) => isHidden !== true);
  const missing = shown.filter(({ path: [word = ''] }) => !listed.includes(word));
  assert.equal(
    missing.map(({ path }) => path.join(' ')),
    [],
  );
});

test('the reference lists every setting of a node, with its default', () => {
  const text = section('reference/COMMANDS', 'Settings of a node');
  const rows = new Map(rowsOf(text));
  // That option of `open` has another default at a node.
  const own = nodeFlags.filter((flag) => {
    return !nodeEngineFlags.includes(flag) || flag.key === 'snapshotSecondsMax';
  });
  assert.equal([...rows.keys()].sort(), own.map(flagName).sort());
  for (const flag of own) {
    const row = rows.get(flagName(flag))?.join(' ') ?? '';
    assertNumbers(flag.key, flagDescription(flag), row);
    const [, byDefault] = /\(default: (.*)\)$/.exec(flagDescription(flag)) ?? [];
    if (byDefault !== undefined) assert.match(row, byDefault);
  }
  for (const flag of nodeEngineFlags) assert.match(text, `\`${flagName(flag)}\``);
});

test('the reference lists every error code once, and marks the retryable ones', () => {
  const page = pages.get('docs/reference/ERROR-CODES.md') ?? '';
  const listed = page.match(/`(?:THEMIS|LEVEL)_\w+`†?/g) ?? [];
  for (const [code, { retryable }] of Object.entries(errorCodes)) {
    const found = listed.filter((one) => one.startsWith(`\`${code}\``));
    assert.equal(found, [`\`${code}\`${retryable ? '†' : ''}`]);
  }
});

test.run();
