/** The command line from end to end, with commands made for the test. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { type ErrorCode, ThemisError } from '../../../src/runtime/base/index.ts';
import type { CliAction, CliCommand } from '../../../src/tools/cli/common/command.ts';
import { exitCodeMeanings, exitCodes } from '../../../src/tools/cli/common/exit-codes.ts';
import { PipeClosed } from '../../../src/tools/cli/text/terminal.ts';
import { Machine, type RunOptions } from './in-process.ts';

function command(
  path: readonly string[],
  run: CliAction,
  more: Partial<CliCommand> = {},
): CliCommand {
  return {
    path,
    summary: `what ${path.join(' ')} does`,
    about: 'About it.',
    arguments: [],
    flags: [],
    examples: [],
    exits: [0],
    load: async () => run,
    ...more,
  };
}

async function run(commands: readonly CliCommand[], words: string[], options: RunOptions = {}) {
  return new Machine().run(words, { ...options, commands });
}

const fine: CliAction = async ({ terminal, words }) => {
  await terminal.write(`ran ${words.join(',')}\n`);
  return 0;
};

test('a command is one word, or a noun and a verb', async () => {
  const commands = [
    command(['object', 'put'], fine),
    command(['object', 'list'], fine),
    command(['node'], fine),
    command(['node', 'drain'], fine),
    command(['plain'], fine),
  ];
  for (const words of [
    ['object', 'put'],
    ['object', 'list'],
    ['node'],
    ['node', 'drain'],
    ['plain'],
  ]) {
    const { exit, out } = await run(commands, words);
    assert.is(exit, 0, words.join(' '));
    assert.is(out, 'ran \n');
  }
  const help = await run(commands, ['object', '--help']);
  assert.is(help.exit, 0);
  assert.match(help.out, /put.+what object put does/);
  assert.is((await run(commands, ['object'])).exit, 2);
  assert.is((await run(commands, ['object', 'lst'])).exit, 2);
});

test('flags are understood before and after the command', async () => {
  const json: CliAction = async ({ isJson, terminal }) => {
    await terminal.write(String(isJson));
    return 0;
  };
  const commands = [command(['c'], json)];
  assert.is((await run(commands, ['c', '-o', 'json'])).out, 'true');
  assert.is((await run(commands, ['-o', 'json', 'c'])).out, 'true');
  assert.is((await run(commands, ['-o', 'json', 'c', '-o', 'table'])).out, 'false');
  assert.is((await run(commands, ['c'], { env: { THEMIS_OUTPUT: 'json' } })).out, 'true');
  assert.is((await run(commands, ['c', '--output=json'])).out, 'true');
});

test('a flag between a noun and its verb is honoured or refused', async () => {
  const show: CliAction = ({ settings, terminal }) => terminal.write(`${settings.text('dir')}`);
  const listen = { key: 'listen', kind: 'text', placeholder: 'text', description: '' } as const;
  const own = [command(['node'], fine, { flags: [listen] }), command(['node', 'fence'], show)];
  assert.match((await run(own, ['node', '--dir', 'n1', 'fence'])).out, /n1$/);
  const refused = await run(own, ['node', '--listen', '127.0.0.1:1', 'fence']);
  assert.equal([refused.exit, refused.out], [2, '']);
});

test('a flag that begins with no- is a switch under its own key', async () => {
  const noColor: CliAction = ({ settings, terminal }) => {
    return terminal.write(String(settings.isOn('noColor')));
  };
  const commands = [command(['c'], noColor)];
  assert.is((await run(commands, ['c'])).out, 'false');
  assert.is((await run(commands, ['c', '--no-color'])).out, 'true');
  assert.is((await run(commands, ['--no-color', 'c'])).out, 'true');
});

function failWith(error: unknown, ...flags: string[]) {
  return run([command(['c'], () => Promise.reject<void>(error))], ['c', ...flags]);
}

test('an error ends with the exit code that is documented for it', async () => {
  const cases: [ErrorCode, number][] = [
    ['THEMIS_USAGE', 2],
    ['THEMIS_CONFIG_INVALID', 2],
    ['THEMIS_KEY_TOO_LARGE', 2],
    ['THEMIS_VALUE_TOO_LARGE', 2],
    ['THEMIS_LOG_CORRUPT', 3],
    ['THEMIS_LOG_UNKNOWN', 3],
    ['THEMIS_SNAPSHOT_CORRUPT', 3],
    ['THEMIS_STATE_CORRUPT', 3],
    ['THEMIS_BLOB_LOST', 3],
    ['THEMIS_DEVICES_TOO_FEW', 1],
    ['THEMIS_KEY_NOT_FOUND', 4],
    ['THEMIS_ABORTED', 130],
    ['LEVEL_LOCKED', 1],
    ['THEMIS_FOLDER_INVALID', 1],
    ['THEMIS_DISK_FULL', 1],
    ['THEMIS_ASSERTION', 1],
  ];
  for (const [code, expected] of cases) {
    const { exit, out, err } = await failWith(new ThemisError(code, 'why'));
    assert.equal([exit, out, err], [expected, '', `themis: ${code}: why\n`]);
  }
  const codes = Object.values(exitCodes);
  assert.is(new Set(codes.map((code) => exitCodeMeanings[code])).size, codes.length);
});

test('every other way to fail is one line or one JSON object, never a stack', async () => {
  const wrapper = new ThemisError('THEMIS_IO', 'two\n  lines', new RangeError('the disk said no'));
  const ofSystem = Object.assign(new Error('EACCES: denied'), { code: 'EACCES' });
  // The error, its line, and its code and message in JSON.
  const cases: [unknown, string, string | null, string][] = [
    [
      wrapper,
      'THEMIS_IO: two lines: the disk said no',
      'THEMIS_IO',
      'two\n  lines: the disk said no',
    ],
    [ofSystem, 'EACCES: denied', 'EACCES', 'EACCES: denied'],
    [new RangeError('odd'), 'odd', null, 'odd'],
    ['thrown text', 'thrown text', null, 'thrown text'],
    [undefined, 'undefined', null, 'undefined'],
  ];
  for (const [error, line, code, message] of cases) {
    const { exit, out, err } = await failWith(error);
    assert.equal([exit, out, err], [1, '', `themis: ${line}\n`]);
    const json = JSON.parse((await failWith(error, '--json')).err);
    assert.equal(json, { error: { code, message, exitCode: 1 } });
  }
});

test('with -o json errors are JSON, also those of the command line itself', async () => {
  const commands = [command(['c'], fine)];
  const cases: [string[], Record<string, string>][] = [
    [['c', '--wrong', '-o', 'json'], {}],
    [['-ojson', 'wrong'], {}],
    [['--output=json'], {}],
    [['--json', 'wrong'], {}],
    [['wrong'], { THEMIS_JSON: '1' }],
    [['wrong'], { THEMIS_OUTPUT: 'json' }],
    [['c', '-o', 'json', '--config', '/absent.json'], {}],
  ];
  for (const [words, env] of cases) {
    const { exit, err } = await run(commands, words, { env });
    assert.is(exit, 2, words.join(' '));
    const { error } = JSON.parse(err);
    assert.is(error.exitCode, 2);
    assert.match(error.code, /^THEMIS_(USAGE|CONFIG_INVALID)$/);
  }
  assert.match((await run(commands, ['wrong', '--', '-o', 'json'])).err, /^themis: /);
});

test('a flag is no value of the flag before it, unless it is joined', async () => {
  const show: CliAction = async ({ settings, terminal }) => {
    await terminal.write(`${settings.text('dir')}`);
  };
  const commands = [command(['c'], show)];
  for (const words of [
    'c --dir --debug',
    '--dir --debug c',
    'c --dir -o',
    'c --dir --output=table',
  ]) {
    const { exit, err } = await run(commands, words.split(' '));
    assert.is(exit, 2, words);
    assert.match(err, /--dir needs a value, and is followed by -.* write --dir=-/);
  }
  assert.is((await run(commands, ['c', '--dir=--debug'])).out, '--debug');
  assert.is((await run(commands, ['c', '--dir', '-data'])).out, '-data');
});

test('--debug adds the stack', async () => {
  const commands = [
    command(['c'], async () => {
      throw new ThemisError('THEMIS_IO', 'broken', new RangeError('cause'));
    }),
  ];
  assert.not.match((await run(commands, ['c'])).err, /\n\s+at /);
  const { err } = await run(commands, ['c', '--debug']);
  assert.match(err, /ThemisError: broken\n\s+at [\s\S]*caused by RangeError: cause/);
  assert.match((await run(commands, ['c'], { env: { THEMIS_DEBUG: '1' } })).err, /\n\s+at /);
});

test('a reader that goes away is no error', async () => {
  const commands = [
    command(['c'], async () => {
      throw new PipeClosed();
    }),
  ];
  const { exit, err } = await run(commands, ['c']);
  assert.is(exit, 0);
  assert.is(err, '');
});

test('typing errors are met with a suggestion', async () => {
  const commands = [
    command(['scan'], fine, {
      flags: [{ key: 'limit', kind: 'text', placeholder: 'n', description: '' }],
      arguments: [{ name: 'suite', description: '', isOptional: true, choices: ['micro', 'wal'] }],
    }),
  ];
  assert.match(
    (await run(commands, ['scn'])).err,
    /there is no command 'scn'\. Did you mean themis scan\?/,
  );
  assert.match((await run(commands, ['hlep'])).err, /Did you mean themis help\?/);
  assert.match((await run(commands, ['scan', '--limt', '1'])).err, /Did you mean --limit/);
  assert.match((await run(commands, ['scan', 'micr'])).err, /did you mean "micro"/);
  assert.is((await run(commands, ['scan', 'wal'])).exit, 0);
});

test('the settings of a file reach the command, and unknown ones are refused', async () => {
  const flags = [{ key: 'limit', kind: 'text', placeholder: 'n', description: '' }] as const;
  const show: CliAction = async ({ settings, terminal }) => {
    await terminal.write(`${settings.text('limit')} ${settings.text('dir')}`);
    return 0;
  };
  const machine = new Machine();
  machine.write('/work/t.json', '{"limit": "5", "dir": "/data"}');
  machine.write('/work/u.json', '{"limt": "5"}');
  machine.write('/work/c.json', '{"config": "t.json"}');
  const commands = [command(['c'], show, { flags })];
  const named = await machine.run(['c', '--config', '/work/t.json'], { commands });
  assert.is(named.out, '5 /data');
  const env = { THEMIS_CONFIG: '/work/t.json', THEMIS_DIR: '/other' };
  assert.is((await machine.run(['c'], { commands, env })).out, '5 /other');
  const unknown = await machine.run(['c', '--config', '/work/u.json'], { commands });
  assert.is(unknown.exit, 2);
  assert.match(unknown.err, /THEMIS_CONFIG_INVALID: "limt" .+did you mean "limit"/);
  assert.is((await machine.run(['c', '--config', '/work/c.json'], { commands })).exit, 2);
});

test('help for an unknown command says so, and no words at all get the help', async () => {
  const paths = [['object', 'put'], ['cert', 'init'], ['scan']];
  const commands = paths.map((path) => command(path, fine));
  for (const [words, message] of [
    [['help', 'scna'], /no command 'scna'. Did you mean themis scan\?/],
    [['help', 'object', 'putt'], /no command 'putt'. Did you mean themis object put\?/],
    [['object', 'put', 'x'], /the store is named by --dir; see themis object put --help/],
    [['cert', 'init', 'x'], /the folder is named by --certs; see themis cert init --help/],
    [[], /^themis <command>[\s\S]+First steps:/],
  ] as const) {
    const { exit, out, err } = await run(commands, [...words]);
    assert.equal([exit, out], [2, '']);
    assert.match(err, message);
  }
});

test('help and version load nothing and end with 0', async () => {
  const commands = [
    command(['c'], fine, {
      load: () => {
        throw new ThemisError('THEMIS_ASSERTION', 'loaded for help');
      },
    }),
    command(['secret'], fine, { isHidden: true }),
  ];
  for (const words of [['--help'], ['c', '--help'], ['help', 'c'], ['help'], ['-h']]) {
    const { exit, out, err } = await run(commands, words);
    assert.is(exit, 0, words.join(' '));
    assert.match(out, /Exit codes:/);
    assert.is(err, '');
    assert.not.match(out, /secret/);
  }
  assert.is((await run(commands, ['--version'])).out, '1.2.3\n');
  assert.is((await run(commands, ['secret'])).exit, 0, 'hidden, not absent');
});

test.run();
