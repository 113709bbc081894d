/**
 * Builds the shipped code in `dist/bundle`: one file for each thread, and a few for users, the
 * command and the benchmarks. Two hundred small modules take ten times as long to load as one file,
 * and a store starts several threads. `dist/src` stays as the compiler wrote it.
 *
 * The package is CommonJS: both `import` and `require` load it, and a process never has two copies
 * of the engine.
 */
import {
  appendFileSync,
  copyFileSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { build, transform } from 'esbuild';
import { importsOf, loadedBy, sourceOf } from './direct-imports.mjs';

const target = 'node20.19';
const folder = 'dist/bundle';
const threads = ['compute', 'device', 'log', 'preparation', 'state'];
/** The entry points `themis-engine/<name>`. */
const modules = ['keyv', 'queue', 'session'];
const benchmarks = [
  ...['main', 'blob/child', 'blob/compute-thread', 'check/wake-up-thread', 'consensus/child'],
  ...['erasure/coding-thread', 'erasure/node-child', 'kv/child', 'recovery/child'],
  ...['cost/child', 'rpc/child', 'cluster/child', 'cluster/node-child', 'txn/child'],
  ...['defaults/child', 'size/child', 'soak/child', 'wal/themis-log-thread'],
];
const { dependencies } = JSON.parse(readFileSync('package.json', 'utf8'));
const shared = {
  bundle: true,
  // All other imports are bundled into the package.
  external: [...Object.keys(dependencies), 'benchmark'],
  platform: 'node',
  target,
  outdir: folder,
  logLevel: 'warning',
};
/** Drops the packages and modules that a thread does not use, but would load at its start. */
const usedImportsOnly = {
  name: 'used-imports-only',
  setup: ({ onResolve }) => {
    onResolve({ filter: /^\./ }, ({ path, resolveDir }) => {
      return { path: resolve(resolveDir, path), sideEffects: false };
    });
    onResolve({ filter: /^[^.]/ }, ({ path }) => {
      // No thread opens a bucket.
      const isLeftOut = path in dependencies || path.startsWith('@aws-sdk/');
      return isLeftOut ? { path, external: true, sideEffects: false } : null;
    });
  },
};
const [library, command] = ['dist/src/index.js', 'dist/src/tools/cli/main.js'];
const core = loadedBy(library);
const base = new Set([...loadedBy(command)].filter((file) => core.has(file)));
/**
 * Keeps the code that `import()` loads out of the parts that every program loads. esbuild makes a
 * part for each combination of entries; `base` and `core` stay one part each, because a file that
 * imports from one of them imports all of it.
 */
const fewParts = {
  name: 'few-parts',
  setup: ({ onLoad }) => {
    onLoad({ filter: /\.js$/ }, ({ path }) => {
      if (!path.startsWith(resolve('dist'))) return null;
      const uses = (files) => !files.has(path) && importsOf(path).some((to) => files.has(to));
      const usesCore =
        !core.has(path) && importsOf(path).some((to) => core.has(to) && !base.has(to));
      const whole = usesCore ? [resolve(library)] : uses(base) ? [...base] : [];
      const contents = `${sourceOf(path)}\n${whole.map((file) => `import '${file}';`).join('')}`;
      return { contents };
    });
  },
};
/** string-width compiles large patterns when it is loaded, and most output is ASCII. */
const lateStringWidth = {
  name: 'late-string-width',
  setup: ({ onResolve, onLoad }) => {
    onResolve({ filter: /^string-width$/ }, ({ path, namespace }) => {
      return namespace === 'late' ? null : { path, namespace: 'late' };
    });
    onLoad({ filter: /./, namespace: 'late' }, () => ({
      contents: "export default (text) => require('string-width').default(text);",
      resolveDir: '.',
    }));
  },
};
const strict = "'use strict';";
const moduleUrl = `${strict} const moduleUrl = require('node:url').pathToFileURL(__filename).href;`;

/**
 * Writes parts that import each other; esbuild splits ES modules only, and converts them after.
 * Returns a function that gives the names that an entry exports.
 */
async function writeSplit(entryPoints) {
  const { metafile, outputFiles } = await build({
    ...shared,
    entryPoints,
    format: 'esm',
    splitting: true,
    plugins: [fewParts, lateStringWidth],
    // The unused parts of the AWS SDK can be dropped from its ES modules only.
    mainFields: ['module', 'main'],
    // The SDK warns that later versions need a newer Node.js, but users cannot replace this one.
    define: { 'process.env.AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED': '"true"' },
    outExtension: { '.js': '.cjs' },
    write: false,
    metafile: true,
  });
  for (const { path, text } of outputFiles) {
    const banner = text.includes('import.meta.url') ? moduleUrl : strict;
    const { code } = await transform(text, {
      format: 'cjs',
      define: { 'import.meta.url': 'moduleUrl' },
      platform: 'node',
      target,
      banner,
    });
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, withDirectExports(code));
  }
  const inputs = [...Object.keys(metafile.inputs), ...(await writeConsolePage())];
  writeLicenses(inputs.filter((path) => path.includes('node_modules/')));
  return (entry) => metafile.outputs[`${folder}/${entry}.cjs`].exports;
}

/** Writes the page of `themis console`, and returns the files that went into it. */
async function writeConsolePage() {
  const source = 'src/tools/console/page';
  const { metafile } = await build({
    entryPoints: [
      { in: `${source}/main.ts`, out: 'page' },
      { in: `${source}/style/page.css`, out: 'page' },
      `${source}/index.html`,
      `${source}/icon.svg`,
    ],
    loader: { '.html': 'copy', '.svg': 'copy' },
    outdir: join(folder, 'console'),
    bundle: true,
    minify: true,
    target: ['chrome111', 'firefox115', 'safari16.4'],
    metafile: true,
    logLevel: 'warning',
  });
  return Object.keys(metafile.inputs);
}

/** Keeps the licenses of packages that become a part of this one, or the notices in their files. */
function writeLicenses(files) {
  const texts = new Set();
  for (const path of files) {
    const [root] = /.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path);
    const license = readdirSync(root).find((name) => /^licen[cs]e/i.test(name));
    const notice = /^(?:\/\/.*\n)+/.exec(readFileSync(path, 'utf8'))?.[0];
    const text = license === undefined ? notice : readFileSync(join(root, license), 'utf8');
    const { name, license: id } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
    if (text === undefined && id !== 'Apache-2.0') throw new Error(`${path} has no license`);
    texts.add(text ?? `${name} is under the Apache License, Version 2.0.`);
  }
  // Notices name the Apache License, which must be there in full.
  texts.add(readFileSync('node_modules/@grpc/grpc-js/LICENSE', 'utf8'));
  writeFileSync(join(folder, 'THIRD-PARTY-LICENSES.txt'), [...texts].join('\n\n'));
}

/**
 * Writes the ES entries, which re-export the same modules. Some bundlers cannot run CommonJS in
 * their output, so the file that explains how to mark this package external is an ES module, and
 * is imported first.
 */
async function writeImportEntries(namesOf) {
  await build({
    ...shared,
    format: 'esm',
    entryPoints: ['dist/src/runtime/io/process/package-folder.js'],
  });
  for (const entry of ['index', ...modules]) {
    const exported = `export { ${namesOf(entry).join(', ')} } from './${entry}.cjs';`;
    writeFileSync(join(folder, `${entry}.js`), `import './package-folder.js';\n${exported}\n`);
  }
}

/**
 * esbuild exports a copy whose getters look each name up in the original. V8 cannot compile that
 * away: it took a tenth of the event loop's time for a put.
 */
function withDirectExports(code) {
  const copied = 'module.exports = __toCommonJS(stdin_exports);';
  // A file that only runs exports nothing.
  if (!code.includes('__toCommonJS')) return code;
  if (!code.includes(copied)) throw new Error('esbuild writes exports in another way');
  return code.replace(
    copied,
    'module.exports = __defProp(stdin_exports, "__esModule", { value: true });',
  );
}

/** Copies the declarations that those of the public API refer to. */
function copyTypes(entries) {
  const files = new Set(entries);
  for (const file of files) {
    const copy = join(folder, 'types', relative('dist/src', file));
    mkdirSync(dirname(copy), { recursive: true });
    copyFileSync(file, copy);
    for (const [, module] of readFileSync(file, 'utf8').matchAll(/['"](\.[^'"]*)\.js['"]/g)) {
      files.add(join(dirname(file), `${module}.d.ts`));
    }
  }
}

/**
 * Code that never runs. Tools that copy only the files that an application refers to (Next.js'
 * standalone output, packers for serverless functions) find the threads and the addons by it.
 */
function namesForTracers() {
  const files = [
    ...[...threads, 'owner'].map((name) => `./workers/${name}.cjs`),
    ...['x64', 'arm64'].map((arch) => `../../prebuilds/linux-${arch}/themis.node`),
  ];
  const resolved = files.map((file) => `require.resolve('${file}')`);
  return `0 && [${resolved.join(', ')}, require('classic-level')];\n`;
}

// Names of shared parts change with their contents.
rmSync(folder, { recursive: true, force: true });
copyTypes(['dist/src/index.d.ts', ...modules.map((name) => `dist/src/modules/${name}/index.d.ts`)]);
writeFileSync(join(folder, 'types', 'package.json'), '{ "type": "commonjs" }\n');
const forThreads = { ...shared, outbase: 'dist', plugins: [usedImportsOnly] };
// CommonJS, so that a thread starts without Node's loader of ES modules.
await build({
  ...forThreads,
  format: 'cjs',
  outExtension: { '.js': '.cjs' },
  banner: { js: moduleUrl },
  define: { 'import.meta.url': 'moduleUrl' },
  entryPoints: threads.map((name) => `dist/workers/${name}.js`),
});
await build({ ...forThreads, format: 'esm', entryPoints: ['dist/workers/faults.js'] });
const namesOf = await writeSplit({
  index: library,
  ...Object.fromEntries(modules.map((name) => [name, `dist/src/modules/${name}/index.js`])),
  'admin/cli/main': command,
  // This thread runs a whole store, so it shares the parts of the library.
  'workers/owner': 'dist/workers/owner.js',
  ...Object.fromEntries(benchmarks.map((name) => [`bench/${name}`, `dist/bench/${name}.js`])),
});
await writeImportEntries(namesOf);
appendFileSync(join(folder, 'index.cjs'), namesForTracers());
// CommonJS, so that the command starts without Node's loader of ES modules.
writeFileSync(join(folder, 'admin/cli/package.json'), '{ "type": "commonjs" }\n');
writeFileSync(join(folder, 'admin/cli/main.js'), "#!/usr/bin/env node\nrequire('./main.cjs');\n");
