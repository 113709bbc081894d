/** The runner against files that pass, fail, hang, crash and say nothing. */
import { spawn } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { readCoverage } from './coverage.ts';

const runner = fileURLToPath(new URL('../run.ts', import.meta.url));
const uvu = import.meta.resolve('uvu');
const root = temporaryFolder();

interface Outcome {
  readonly code: number | null;
  readonly lines: readonly string[];
}

function write(folder: string, files: Readonly<Record<string, string>>): string {
  const path = join(root, folder);
  mkdirSync(path, { recursive: true });
  for (const [name, text] of Object.entries(files)) writeFileSync(join(path, name), text);
  return path;
}

function run(folder: string, ...options: string[]): Promise<Outcome> {
  return new Promise((resolve, reject) => {
    const child = spawn(process.execPath, [runner, '--root', folder, ...options], {
      env: { ...process.env, THEMIS_LEAK: 'yes' },
    });
    let output = '';
    child.stdout.setEncoding('utf8').on('data', (chunk: string) => {
      output += chunk;
    });
    child.once('error', reject);
    child.once('close', (code) => resolve({ code, lines: output.trimEnd().split('\n') }));
  });
}

const uvuFile = (body: string): string => `import { test } from '${uvu}';\n${body}\ntest.run();\n`;
const apart = (text: string): string => `// own process: it is no test of uvu\n${text}`;
const hang = 'setInterval(() => {}, 1000)';

test('counts passes of several files and ends with the verdict alone', async () => {
  const folder = write('passing', {
    'a.test.mjs': 'never run',
    'package.json': '{"type":"module"}',
    'a.test.ts': uvuFile("test('one', () => {}); test('two', () => {});"),
    'b.test.ts': uvuFile("test('three', () => {});"),
  });
  const { code, lines } = await run(folder);
  assert.is(lines.at(-1), '3 passed, 0 failed');
  assert.is(code, 0);
  const filtered = await run(folder, '--filter', 'b.test');
  assert.is(filtered.lines.at(-1), '1 passed, 0 failed');
});

test('an assertion of Themis that was caught fails a file that runs stores', async () => {
  const base = new URL('../../src/runtime/base/index.ts', import.meta.url);
  const catching = uvuFile(`import { assert } from '${base}';
    test('one', () => { try { assert(false, 'it holds'); } catch {} });`);
  const folder = write('asserting', {
    'package.json': '{"type":"module"}',
    'a.test.ts': `// real-time: it runs a store\n${catching}`,
    'b.test.ts': catching,
    'c.test.ts': `// virtual-time: it runs a store\n${catching}`,
  });
  const { lines } = await run(folder);
  assert.is(lines.at(-1), '3 passed, 2 failed');
  assert.match(lines.join('\n'), /a\.test\.ts.*Assertion failed: it holds/);
});

test('simulations run beside the other files, at a lower priority', async () => {
  const priority = (wanted: string) =>
    uvuFile(`import { getPriority } from 'node:os';
      test('priority', () => { if (getPriority() !== ${wanted}) throw new Error('other'); });`);
  const usual = apart(priority('getPriority(process.ppid)'));
  const files = { 'package.json': '{"type":"module"}', 'a.test.ts': usual, 'b.test.ts': usual };
  const folder = write('background', files);
  write('background/simulation', { 'c.test.ts': priority('5') });
  assert.is((await run(folder, '--jobs', '2')).lines.at(-1), '3 passed, 0 failed');
});

test('the files of a folder share a process, unless they say why not', async () => {
  const first = `if (globalThis.isUsed) throw new Error('shared'); globalThis.isUsed = true;`;
  const file = uvuFile(`test('is the first of its process', () => { ${first} });`);
  const folder = write('sharing', { 'package.json': '{"type":"module"}', 'a.test.ts': file });
  write('sharing/two', {
    'b.test.ts': file,
    'c.test.ts': file,
    'd.test.ts': apart(file),
    'e.test.ts': `// long: slow\n${file}`,
    'f.test.ts': uvuFile("test('runs after a failure', () => {});"),
  });
  const { code, lines } = await run(folder);
  assert.is(lines.at(-1), '5 passed, 1 failed');
  assert.ok(lines.some((line) => line.endsWith('c.test.ts')));
  assert.not.ok(lines.some((line) => line.endsWith('b.test.ts')));
  assert.is(code, 1);
});

test('shows the whole output of a failing file and exits with 1', async () => {
  const folder = write('failing', {
    'package.json': '{"type":"module"}',
    'a.test.ts': uvuFile(
      "test('good', () => {}); test('bad', () => { throw new Error('the reason'); });",
    ),
  });
  const { code, lines } = await run(folder);
  assert.is(lines.at(-1), '1 passed, 1 failed');
  assert.ok(lines.some((line) => line.includes('the reason')));
  assert.is(code, 1);
});

test('kills a file that hangs, in a test or after its last one', async () => {
  const hanging = (name: string, body: string) =>
    write(name, { 'package.json': '{"type":"module"}', 'a.test.ts': uvuFile(body) });
  const during = hanging('during', `test('hangs', () => new Promise(() => ${hang}));`);
  assert.match(
    (await run(during, '--timeout', '0.2')).lines[0] ?? '',
    'no end after 0.2 s, killed',
  );
  const after = hanging('after', `test('leaves a timer', () => { ${hang}; });`);
  const { code, lines } = await run(after, '--teardown', '0.2');
  assert.match(lines[0] ?? '', 'no end 0.2 s after its last test, killed');
  assert.is(code, 1);
});

test('a file on the real clock gets no second run', async () => {
  const seen = join(root, 'seen');
  const folder = write('once', {
    'package.json': '{"type":"module"}',
    'a.test.ts': `// real-time: waits for an election
      import { existsSync, writeFileSync } from 'node:fs';
      const isFirst = !existsSync('${seen}');
      writeFileSync('${seen}', '');
      ${uvuFile("test('passes later', () => { if (isFirst) throw new Error('too busy'); });")}`,
  });
  const { code, lines } = await run(folder);
  assert.is(lines.at(-1), '0 passed, 1 failed');
  assert.is(code, 1);
});

test('counts a crash as a failure and names how the process ended', async () => {
  const folder = write('crashing', {
    'package.json': '{"type":"module"}',
    'signal.test.ts': apart(`process.kill(process.pid, 'SIGKILL'); ${hang};`),
    'throw.test.ts': apart("throw new Error('at import');"),
    'late.test.ts': apart(
      uvuFile("test('fine', () => { setTimeout(() => process.exit(3), 50); });"),
    ),
  });
  const { code, lines } = await run(folder);
  assert.is(lines.at(-1), '1 passed, 3 failed');
  assert.ok(lines.some((line) => line.includes('signal.test.ts') && line.includes('SIGKILL')));
  assert.ok(lines.some((line) => line.includes('throw.test.ts') && line.includes('exit code 1')));
  assert.ok(lines.some((line) => line.includes('late.test.ts') && line.includes('exit code 3')));
  assert.is(code, 1);
});

test('counts a file that ends well without a test as a failure', async () => {
  const folder = write('silent', {
    'package.json': '{"type":"module"}',
    'a.test.ts': 'console.log("hello");',
    'b.test.ts': uvuFile("test('beside it', () => {});"),
  });
  const { code, lines } = await run(folder);
  assert.is(lines.at(-1), '1 passed, 1 failed');
  assert.ok(lines.some((line) => line.includes('a.test.ts: no counted test')));
  assert.is(code, 1);
});

test('fails when nothing ran', async () => {
  const { code, lines } = await run(write('empty', {}));
  assert.equal(lines, ['No test ran.', '0 passed, 0 failed']);
  assert.is(code, 1);
});

test('counts and prints skipped tests with their reason', async () => {
  const folder = write('skipping', {
    'package.json': '{"type":"module"}',
    'a.test.ts': uvuFile(`
      test('runs', () => {});
      test('needs it', () => console.log('skip: needs it: needs prometheus'));`),
  });
  const { code, lines } = await run(folder);
  assert.is(lines.at(-1), '1 passed, 0 failed, 1 skipped');
  assert.ok(lines.includes('skip: needs it: needs prometheus'));
  assert.is(code, 0);
});

test('counts TAP, and refuses a plan that was not kept', async () => {
  const folder = write('tap', {
    'kept.test.ts': apart('console.log("TAP version 13\\nok 1 a\\nok 2 b # SKIP no disk\\n1..2");'),
    'broken.test.ts': apart('console.log("TAP version 13\\nok 1 a\\n1..2");'),
  });
  const { lines } = await run(folder);
  assert.is(lines.at(-1), '2 passed, 1 failed, 1 skipped');
  assert.ok(lines.some((line) => line.includes('the plan says 2 checks, 1 were seen')));
});

test('gives a test file neither the environment of the caller nor exposed internals', async () => {
  const folder = write('environment', {
    'package.json': '{"type":"module"}',
    'a.test.ts': uvuFile(`
      test('clean', () => {
        if (process.env.THEMIS_LEAK !== undefined) throw new Error('leaked');
        if (process.env.PATH === undefined) throw new Error('no PATH');
        if (globalThis.gc !== undefined) throw new Error('gc');
      });`),
  });
  assert.is((await run(folder)).lines.at(-1), '1 passed, 0 failed');
});

test('a signal cuts a part off without a verdict, and leaves nothing of it', async () => {
  const traces = join(root, 'traces');
  const folder = write('deadline', {
    'package.json': '{"type":"module"}',
    'a.test.ts': apart(uvuFile("test('in time', () => {});")),
    'b.test.ts': apart(`
      import { spawn } from 'node:child_process';
      import { writeFileSync } from 'node:fs';
      const { pid } = spawn(process.execPath, ['-e', '${hang}'], { detached: true });
      writeFileSync('${traces}', JSON.stringify([pid, process.env.TMPDIR]));
      process.kill(process.ppid, 'SIGTERM');`),
    'c.test.ts': uvuFile("test('too late', () => {});"),
  });
  const { code, lines } = await run(folder, '--jobs', '1');
  assert.equal(lines.slice(-2), ['not run, cut off: b.test.ts', '1 passed, 0 failed']);
  assert.is(code, 1);
  const [pid, temporary] = JSON.parse(readFileSync(traces, 'utf8'));
  assert.not.ok(isRunning(pid));
  assert.not.ok(existsSync(temporary));
});

test('coverage has the lines of the source that a file ran as a whole', async () => {
  const asserts = new URL('../../src/runtime/base/assert.ts', import.meta.url);
  const calling = (call: string) =>
    uvuFile(`import { must } from '${asserts}'; test('must', () => { ${call} });`);
  const folder = write('covered', {
    'package.json': '{"type":"module"}',
    'passes.test.ts': calling("must(1, 'is there');"),
    'throws.test.ts': calling("try { must(undefined, 'is there'); } catch (error) { void error; }"),
  });
  await run(folder, '--coverage', join(folder, 'lines'));
  const coverage = new Map(readCoverage(join(folder, 'lines')));
  const file = 'runtime/base/assert.ts';
  const source = readFileSync(new URL(`../../src/${file}`, import.meta.url), 'utf8').split('\n');
  const textOf = (part: string): string =>
    [...(coverage.get(part)?.get(file) ?? [])].map((line) => source[line - 1]).join('\n');
  assert.match(textOf('passes.test.ts'), 'return value;');
  assert.not.match(textOf('passes.test.ts'), 'throw ');
  assert.match(textOf('throws.test.ts'), 'throw ');
});

test('refuses an option that it does not know with exit code 2', async () => {
  assert.is((await run(root, '--fliter', 'x')).code, 2);
  assert.is((await run(root, '--jobs', 'many')).code, 2);
});

/** True while the process exists; one that was killed and not yet reaped does not count. */
function isRunning(pid: number): boolean {
  const status = `/proc/${pid}/status`;
  if (!existsSync('/proc/self/status')) {
    try {
      return process.kill(pid, 0);
    } catch (error) {
      return !(error instanceof Error && 'code' in error && error.code === 'ESRCH');
    }
  }
  return existsSync(status) && !/^State:\tZ/m.test(readFileSync(status, 'utf8'));
}

test.run();
