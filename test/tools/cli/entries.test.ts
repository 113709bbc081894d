/** themis get, put, delete and scan. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { largeValue, Machine, machineWithLarge } from './in-process.ts';

const bytes = Buffer.from([0, 255, 10, 65]);
const inStore = ['--dir', 'd'];

async function machineWith(entries: Record<string, string | Buffer>): Promise<Machine> {
  const machine = new Machine();
  await machine.use(async (store) => {
    for (const [key, value] of Object.entries(entries)) {
      await store.put<string, string | Buffer>(key, value, { valueEncoding: 'buffer' });
    }
  });
  return machine;
}

test('a value that is put with a time to live expires', async () => {
  const machine = new Machine();
  const timed = [...inStore, '--ttl-ms', '60000'];
  assert.is((await machine.run(['put', 'a', '1', ...timed])).exit, 0);
  assert.is((await machine.run(['put', 'b', ...timed], { stdin: ['2'] })).exit, 0);
  await machine.use(async (store) => {
    const times = await Promise.all(['a', 'b'].map((key) => store.getEntry(key)));
    assert.ok(times.every((entry) => entry?.expiresMs !== undefined));
  });
  const { exit } = await machine.run(['put', 'a', '1', ...inStore, '--ttl-ms', '0']);
  assert.is(exit, 2);
});

test('a value comes from the command line, a file or stdin, and comes out unchanged', async () => {
  const machine = new Machine();
  machine.write('/work/f', Buffer.from([1, 2, 3]));
  const long = Buffer.alloc(3_000_000, 'x');
  machine.write('/work/long', long);
  const cases: [string[], string[] | undefined, Buffer][] = [
    [['hello'], undefined, Buffer.from('hello')],
    [[''], undefined, Buffer.alloc(0)],
    [['00ff', '--encoding', 'hex'], undefined, Buffer.from([0, 255])],
    [['--file', 'f'], undefined, Buffer.from([1, 2, 3])],
    [['--file', '/work/long'], undefined, long],
    [[], ['from ', 'a pipe'], Buffer.from('from a pipe')],
    [[], [], Buffer.alloc(0)],
  ];
  for (const [more, stdin, expected] of cases) {
    const words = ['put', 'k', ...more, ...inStore];
    const put = await machine.run(words, stdin === undefined ? {} : { stdin });
    assert.equal([put.exit, put.out, put.err], [0, '', ''], more.join(' '));
    const got = await machine.run(['get', 'k', ...inStore]);
    assert.is(got.exit, 0);
    assert.ok(got.outBytes.equals(expected), more.join(' '));
  }
  assert.ok(machine.opened.every(({ status }) => status === 'closed'));
});

test('increment prints the sum, and refuses a value that is no integer', async () => {
  const machine = await machineWith({ text: 'x' });
  const run = (...words: string[]) => machine.run(['increment', ...words, ...inStore]);
  const steps = [['n'], ['n', '10', '--ttl-ms', '60000'], ['n', '-14'], ['n', '0', '--json']];
  const printed = [];
  for (const words of steps) printed.push((await run(...words)).out);
  assert.equal(printed, ['1\n', '11\n', '-3\n', '{"key":"n","value":-3}\n']);
  assert.ok((await machine.use((store) => store.getEntry('n')))?.expiresMs);
  const { exit, err } = await run('text');
  assert.is(exit, 1);
  assert.match(err, /THEMIS_VALUE_NOT_INTEGER.*"text"/);
});

test('a put without a value keeps the old one', async () => {
  const machine = await machineWith({ k: 'old' });
  const { exit, err } = await machine.run(['put', 'k', ...inStore]);
  assert.is(exit, 2);
  assert.match(err, /a value is needed/);
  assert.is((await machine.run(['get', 'k', ...inStore])).out, 'old');
});

test('an interrupted put keeps the old value', async () => {
  const machine = await machineWith({ k: 'old' });
  const interrupted = { stdin: ['the first half'], signal: AbortSignal.abort() };
  assert.is((await machine.run(['put', 'k', ...inStore], interrupted)).exit, 130);
  assert.is((await machine.run(['get', 'k', ...inStore])).out, 'old');
});

test('put answers people and programs; a value like a flag goes behind --', async () => {
  const machine = new Machine();
  assert.match((await machine.run(['put', 'k', 'abc', ...inStore], { tty: 80 })).out, /k \(3 B\)/);
  const json = await machine.run([...inStore, '-o', 'json', 'put', '--', 'k', '--dir']);
  assert.equal(JSON.parse(json.out), { key: 'k', bytes: 5 });
  assert.is((await machine.run(['get', 'k', ...inStore])).out, '--dir');
});

test('get shows bytes as they are, in an encoding, or as JSON', async () => {
  const machine = await machineWith({ binary: bytes, text: 'Grüße' });
  const get = (...words: string[]) => machine.run(['get', ...words, ...inStore]);
  assert.equal((await get('binary')).outBytes, bytes);
  assert.is((await get('binary', '--encoding', 'hex')).out, '00ff0a41\n');
  assert.is((await get('binary', '--encoding', 'base64')).out, 'AP8KQQ==\n');
  assert.is((await get('text', '--encoding', 'utf8')).out, 'Grüße\n');
  const refused = await get('binary', '--encoding', 'utf8');
  assert.is(refused.exit, 2);
  assert.match(refused.err, /THEMIS_USAGE: .+not UTF-8/);
  const json = async (...words: string[]) => JSON.parse((await get(...words, '--json')).out);
  const shown = { key: 'binary', bytes: 4 };
  assert.equal(await json('binary'), { ...shown, value: 'AP8KQQ==', encoding: 'base64' });
  assert.equal(await json('text'), { key: 'text', value: 'Grüße', encoding: 'utf8', bytes: 7 });
  const hex = await json('binary', '--encoding', 'hex');
  assert.equal(hex, { ...shown, value: '00ff0a41', encoding: 'hex' });
});

test('an absent key ends with 4; reading creates no store', async () => {
  const machine = await machineWith({ k: 'v' });
  const { exit, err, out } = await machine.run(['get', 'x', ...inStore]);
  assert.equal([exit, out], [4, '']);
  assert.is(err, 'themis: THEMIS_KEY_NOT_FOUND: there is no key "x"\n');
  machine.files.makeDirectory('/work/empty');
  for (const dir of ['absent', 'empty']) {
    const refused = await machine.run(['get', 'x', '--dir', dir]);
    assert.is(refused.exit, 1);
    assert.match(refused.err, /THEMIS_FOLDER_INVALID: .+ (?:does not exist|is empty); check --dir/);
    assert.not.match(refused.err, /createIfMissing/);
  }
  assert.equal(machine.files.list('/work/empty'), []);
});

test('a folder below a file is refused, and named', async () => {
  const machine = await machineWith({ k: 'v' });
  machine.write('/work/file', 'text');
  for (const command of [['get', 'k'], ['put', 'k', 'v'], ['doctor']]) {
    const { exit, err } = await machine.run([...command, '--dir', 'file/d']);
    assert.is(exit, 1, command[0]);
    assert.match(err, /THEMIS_FOLDER_INVALID: \/work\/file\/d cannot be reached .+; check --dir/);
  }
});

test('a folder that may not be listed is refused with advice', async () => {
  const machine = await machineWith({ k: 'v' });
  const { files } = machine;
  const list = files.list.bind(files);
  files.list = (path) => {
    if (path !== '/work/d') return list(path);
    throw Object.assign(new Error('EACCES: permission denied'), { code: 'EACCES' });
  };
  const { exit, err } = await machine.run(['get', 'k', ...inStore]);
  assert.is(exit, 1);
  assert.match(err, /THEMIS_FOLDER_INVALID: .+ Check its permissions/);
});

test('delete says whether there was something, and may be repeated', async () => {
  const machine = await machineWith({ k: 'v' });
  const words = ['delete', 'k', ...inStore];
  assert.equal(JSON.parse((await machine.run([...words, '--json'])).out), {
    key: 'k',
    deleted: true,
  });
  assert.is((await machine.run(['get', 'k', ...inStore])).exit, 4);
  const again = await machine.run([...words, '--json']);
  assert.equal([again.exit, JSON.parse(again.out)], [0, { key: 'k', deleted: false }]);
  assert.is((await machine.run(words)).out, '');
  assert.is((await machine.run(words, { tty: 80 })).out, 'was not there: k\n');
});

test('keys may be any bytes', async () => {
  const machine = new Machine();
  const hex = ['--key-encoding', 'hex', ...inStore];
  assert.is((await machine.run(['put', '00ff', 'v', ...hex])).exit, 0);
  assert.is((await machine.run(['scan', ...hex])).out, '00ff\tv\n');
  assert.is((await machine.run(['scan', ...inStore])).out, '\\x00\\xff\tv\n');
});

test('scan takes ranges, order and a limit', async () => {
  const machine = await machineWith({ a: '1', 'b/1': 'x', 'b/2': 'y', 'b/3': 'z', c: '', ü: '' });
  const cases: [string, string][] = [
    ['', 'a b/1 b/2 b/3 c ü'],
    ['--prefix b/', 'b/1 b/2 b/3'],
    ['--prefix ü', 'ü'],
    ['--gte b/2 --lt c', 'b/2 b/3'],
    ['--reverse --limit 2', 'ü c'],
    ['--limit 0', ''],
  ];
  for (const [more, keys] of cases) {
    const words = ['scan', '--keys-only', ...inStore, ...more.split(' ').filter(Boolean)];
    const { out } = await machine.run(words);
    assert.is(out.trimEnd().replaceAll('\n', ' '), keys, more);
  }
});

test('scan prints one line an entry, cut on a terminal and nowhere else', async () => {
  const machine = await machineWith({ c: 'line\nend', k: Buffer.from([255]), l: 'v'.repeat(200) });
  const { out } = await machine.run(['scan', ...inStore]);
  assert.is(out, `c\tline\\x0aend\nk\t\\xff\nl\t${'v'.repeat(200)}\n`);
  assert.match((await machine.run(['scan', ...inStore], { tty: 40 })).out, /…\n$/);
  const json = await machine.run(['scan', ...inStore, '--json', '--limit', '2']);
  const lines = json.out.trimEnd().split('\n');
  assert.equal(
    lines.map((line) => JSON.parse(line)),
    [
      { key: 'c', keyEncoding: 'utf8', value: 'line\nend', encoding: 'utf8', bytes: 8 },
      { key: 'k', keyEncoding: 'utf8', value: '/w==', encoding: 'base64', bytes: 1 },
    ],
  );
  const interrupted = await machine.run(['scan', ...inStore], { signal: AbortSignal.abort() });
  assert.is(interrupted.exit, 130);
});

test('scan names large values with their size, and reads them when asked', async () => {
  const machine = await machineWithLarge();
  const { out } = await machine.run(['scan', ...inStore]);
  assert.is(out, 'small\tvalue\nvideo\t<97.7 KiB on devices>\n');
  const last = ['scan', ...inStore, '--gte', 'video'];
  const json = JSON.parse((await machine.run([...last, '--json'])).out);
  assert.equal([json.value, json.encoding, json.bytes], [null, null, largeValue.length]);
  assert.is((await machine.run([...last, '--large'])).out, `video\t${largeValue}\n`);
});

test('put and delete change nothing after Ctrl-C', async () => {
  const machine = await machineWith({ a: '1' });
  for (const words of [
    ['put', 'a', '2'],
    ['delete', 'a'],
  ]) {
    const interruption = new AbortController();
    const options = { signal: interruption.signal, onOpen: () => interruption.abort() };
    assert.is((await machine.run([...words, ...inStore], options)).exit, 130);
  }
  assert.is(await machine.use((store) => store.get('a')), '1');
});

test.run();
