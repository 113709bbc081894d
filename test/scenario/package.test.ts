/**
 * The package as its users get it: packed, installed into an empty folder without any install
 * script, and used from an ES module, from CommonJS and from TypeScript.
 */
// long: it packs and installs the package
import { spawnSync } from 'node:child_process';
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { crc32 } from 'node:zlib';
import { build, transformSync } from 'esbuild';
import { test } from 'uvu';
import * as assert from 'uvu/assert';

const root = fileURLToPath(new URL('../..', import.meta.url));
const folder = realpathSync(mkdtempSync(join(tmpdir(), 'themis-package-')));
const consumer = join(folder, 'consumer');
const installed = join(consumer, 'node_modules', 'themis-engine');

/** What the command printed; its whole output is in the error when it fails. */
function run(command: string, args: readonly string[], cwd: string): string {
  const { error, status, stdout, stderr } = spawnSync(command, args, {
    cwd,
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'pipe'],
    timeout: 180_000,
  });
  assert.is(error, undefined);
  assert.is(status, 0, `${command} ${args[0]}: exit code ${status}\n${stdout}${stderr}`);
  return stdout;
}

function runScript(name: string, text: string, ...flags: string[]): string[] {
  writeFileSync(join(consumer, name), text);
  return run(process.execPath, [...flags, name], consumer)
    .trimEnd()
    .split('\n');
}

test.before(() => {
  mkdirSync(consumer);
  run('npm', ['pack', '--ignore-scripts', '--silent', '--pack-destination', folder], root);
  const tarball = readdirSync(folder).find((name) => name.endsWith('.tgz')) ?? 'no tarball';
  writeFileSync(join(consumer, 'package.json'), '{"name":"consumer","private":true}');
  const quiet = ['--ignore-scripts', '--prefer-offline', '--no-audit', '--no-fund', '--silent'];
  run('npm', ['install', ...quiet, join(folder, tarball)], consumer);
});

test.after(() => rmSync(folder, { recursive: true, force: true }));

test('the package holds its code once, and neither sources, tests nor packages of others', () => {
  const files = readdirSync(installed, { recursive: true, encoding: 'utf8' });
  const strange = files.filter(
    (file) =>
      /^(?:src|test|dist\/(?!bundle))(?:\/|$)/.test(file) ||
      /(?:^|\/)(?:node_modules|build|results|binding\.gyp)(?:\/|$)/.test(file),
  );
  assert.equal(strange.slice(0, 10), []);
  assert.ok(files.includes('protos/themis/v1/sharding.proto'));
  // Tools that look for the package's folder from its entry take the first package.json above.
  assert.not(files.includes('dist/bundle/package.json'));
});

const body = `
  const db = await open('./data-' + process.argv[1].slice(-3));
  await db.put('a', '1');
  await db.batch([{ type: 'put', key: 'b', value: '2' }]);
  console.log(db instanceof Themis, await db.get('a'), await db.get('b'));
  await db.close();
  await db.get('a').then(() => console.log('read'), (error) => console.log(error.code));
  console.log(new ThemisError('THEMIS_CLOSED', 'x') instanceof Error);
`;
const printed = ['true 1 2', 'LEVEL_DATABASE_NOT_OPEN', 'true'];

test('works from an ES module', () => {
  const text = `import { open, Themis, ThemisError } from 'themis-engine';\n${body}`;
  assert.equal(runScript('use.mjs', text), printed);
});

test('works from CommonJS, also where that cannot load ES modules', () => {
  const text = `const { open, Themis, ThemisError } = require('themis-engine');
    (async () => {${body}})();`;
  assert.equal(runScript('use.cjs', text, '--no-experimental-require-module'), printed);
});

test('an older Node.js is refused by name', () => {
  const text = `Object.defineProperty(process.versions, 'node', { value: '24.1.0' });
    try { require('themis-engine'); } catch (error) { console.log(error.code, error.message); }`;
  assert.match(runScript('old.cjs', text).join(), /^THEMIS_CONFIG_INVALID .* needs Node.js 26 /);
});

test('the example of the README runs', () => {
  const [, example = ''] = readFileSync(join(installed, 'README.md'), 'utf8').split('```ts\n');
  const { code } = transformSync(example.slice(0, example.indexOf('```')), { loader: 'ts' });
  assert.equal(runScript('readme.mjs', code), ['270n']);
});

test('a node loads grpc-js, and a store with replicas does not', () => {
  const text = `const { connect, open, startNode } = require('themis-engine');
    const isLoaded = () => Object.keys(require.cache).some((path) => path.includes('grpc-js'));
    (async () => {
      await (await open('./replicas', { replicas: 3 })).close();
      console.log(isLoaded());
      const options = { directory: './node', listen: '127.0.0.1:0', certificates: null };
      const node = await startNode(options);
      const db = await connect(node.address, { insecure: true });
      await db.put('a', '1');
      console.log(isLoaded(), await db.get('a'));
      await db.close();
      await node.stop();
    })();`;
  assert.equal(runScript('node.cjs', text), ['false', 'true 1']);
});

test('with source maps, a stack leads to the line of the source', () => {
  const text = `import { openQueue } from 'themis-engine/queue';
    try { openQueue(null, ''); } catch (error) { console.log(error.stack); }`;
  const stack = runScript('stack.mjs', text, '--enable-source-maps').join('\n');
  const [, file, line] = /themis-engine\/(src\/modules\/queue\/\S+\.ts):(\d+)/.exec(stack) ?? [];
  assert.ok(file, stack);
  const lines = readFileSync(join(root, file), 'utf8').split('\n');
  assert.match(lines[Number(line) - 1] ?? '', 'checkName(');
});

test('the CycloneDX file lists every package in the source maps, and no dependency', () => {
  const read = (path: string) => JSON.parse(readFileSync(join(installed, path), 'utf8'));
  const components: { name: string }[] = read('dist/bundle/sbom.cdx.json').components;
  const listed = components.map(({ name }) => name);
  const bundled = readdirSync(installed, { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.map'))
    .flatMap((file): string[] => read(file).sources)
    .flatMap((source) => /.*node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(source)?.[1] ?? []);
  assert.ok(bundled.includes('cbor-x'));
  for (const name of [...bundled, 'preact', 'leveldb', 'snappy', 'libc++'])
    assert.ok(listed.includes(name), name);
  for (const name of Object.keys(read('package.json').dependencies))
    assert.not(listed.includes(name), name);
});

test('the CycloneDX file gives LevelDB and Snappy a CPE name', () => {
  const bill = JSON.parse(readFileSync(join(installed, 'dist/bundle/sbom.cdx.json'), 'utf8'));
  assert.equal(
    bill.components.flatMap(({ cpe }: { cpe?: string }) => cpe ?? []),
    ['cpe:2.3:a:google:leveldb:1.20:*:*:*:*:*:*:*', 'cpe:2.3:a:google:snappy:1.1.7:*:*:*:*:*:*:*'],
  );
});

test('every npm package of the CycloneDX file has its license', () => {
  const read = (name: string) => readFileSync(join(installed, 'dist/bundle', name), 'utf8');
  const components: { name: string; purl: string }[] = JSON.parse(read('sbom.cdx.json')).components;
  const headings = read('THIRD-PARTY-LICENSES.txt').match(/(?<=^=== ).*/gm) ?? [];
  const licensed = headings.flatMap((heading) => heading.split(', '));
  for (const { name, purl } of components) {
    assert.is(licensed.includes(name), purl.startsWith('pkg:npm/'), name);
  }
});

test('a TypeScript that ignores `exports` gets the same types for each module', () => {
  const manifest = JSON.parse(readFileSync(join(installed, 'package.json'), 'utf8'));
  const expected = Object.entries<{ types?: string }>(manifest.exports)
    .filter(([path, { types }]) => path !== '.' && types !== undefined)
    .map(([path, { types }]) => [path.replace('./', ''), [types]]);
  assert.equal(Object.entries(manifest.typesVersions['*']), expected);
});

test('a bundle that took the package in says how to leave it out', async () => {
  writeFileSync(join(consumer, 'app.mjs'), "import { open } from 'themis-engine'; open('./data');");
  for (const format of ['esm', 'cjs'] as const) {
    const name = `bundle.${format === 'esm' ? 'mjs' : 'cjs'}`;
    await build({
      entryPoints: [join(consumer, 'app.mjs')],
      outfile: join(consumer, name),
      ...{ bundle: true, platform: 'node', format, logLevel: 'silent' },
    });
    const { stderr } = spawnSync(process.execPath, [name], { cwd: consumer, encoding: 'utf8' });
    assert.match(stderr, '--external:themis-engine', format);
  }
});

test('the command runs', () => {
  const help = run(join(consumer, 'node_modules', '.bin', 'themis'), ['--help'], consumer);
  assert.match(help, /demo/);
  const version = run(join(consumer, 'node_modules', '.bin', 'themis'), ['--version'], consumer);
  assert.match(version, /^\d+\.\d+\.\d+\S*\n$/);
});

test('the programs above have cached the code of library, command and threads', () => {
  const dist = realpathSync(join(consumer, 'node_modules', 'themis-engine', 'dist'));
  const cached = readdirSync(join(dist, 'cache'), { recursive: true, encoding: 'utf8' });
  const isCached = (entry: string) => {
    const name = crc32(join(dist, 'bundle', `${entry}.code.cjs`)).toString(16);
    return cached.some((path) => path.endsWith(name));
  };
  const entries = ['index', 'admin/cli/main', 'workers/log', 'workers/state'];
  assert.equal(entries.filter(isCached), entries);
});

test('works from TypeScript, with every declaration checked', () => {
  const options = {
    compilerOptions: {
      module: 'NodeNext',
      moduleResolution: 'NodeNext',
      target: 'ES2022',
      lib: ['ES2023', 'ESNext.Disposable'],
      strict: true,
      noEmit: true,
      types: ['node'],
      typeRoots: [join(root, 'node_modules', '@types')],
    },
    files: ['use.mts'],
  };
  writeFileSync(join(consumer, 'tsconfig.json'), JSON.stringify(options));
  writeFileSync(
    join(consumer, 'use.mts'),
    `import { open, type Themis, ThemisError } from 'themis-engine';
     const db: Themis = await open('./data');
     const value: string | undefined = await db.get('a');
     // @ts-expect-error A key is not optional.
     await db.put();
     const code: string = new ThemisError('THEMIS_CLOSED', String(value)).code;
     console.log(code);`,
  );
  const compiler = join(root, 'node_modules', 'typescript', 'bin', 'tsc');
  assert.is(run(process.execPath, [compiler, '-p', 'tsconfig.json'], consumer), '');
});

test.run();
