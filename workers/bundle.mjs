/**
 * Builds the shipped code in `dist/bundle`: one file for each thread, and a few for users, the
 * command and the benchmarks. Two hundred small modules take ten times as long to load as one file,
 * and a store starts several threads. `dist/src` stays as the compiler wrote it.
 *
 * The package is CommonJS: both `import` and `require` load it, and a process never has two copies
 * of the engine. Each entry is a few lines that load its code through code-cache.cjs.
 */
import {
  appendFileSync,
  copyFileSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  writeFileSync,
} from 'node:fs';
import { rm } from 'node:fs/promises';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build, transform } from 'esbuild';
import { platforms } from '../native/platforms.mjs';
import { importsOf, loadedBy, sourceOf, specifierOf } from './direct-imports.mjs';

const target = 'node20.19';
const folder = 'dist/bundle';
const pools = ['compute', 'device', 'preparation'];
const threads = [...pools, 'archive', 'log', 'state'];
/** The entry points `themis-engine/<name>`. */
const modules = ['keyv', 'queue', 'session'];
const benchmarks = [
  ...['main', 'blob/child', 'blob/compute-thread', 'check/wake-up-thread', 'consensus/child'],
  ...['erasure/coding-thread', 'erasure/node-child', 'kv/child', 'recovery/child'],
  ...['cost/child', 'rpc/child', 'cluster/child', 'cluster/node-child', 'txn/child'],
  ...['defaults/child', 'size/child', 'soak/child', 'wal/themis-log-thread'],
];
const { dependencies, version } = JSON.parse(readFileSync('package.json', 'utf8'));
const shared = {
  bundle: true,
  // All other imports are bundled into the package.
  external: [...Object.keys(dependencies), 'benchmark'],
  platform: 'node',
  target,
  outdir: folder,
  logLevel: 'warning',
};
const limitNames = Object.keys(await import(pathToFileURL('dist/src/runtime/config/limits.js')));
/** Makes `limits` a plain object. As a namespace it has hundreds of getters to define and to call. */
const plainLimits = {
  name: 'plain-limits',
  setup: ({ onLoad }) => {
    onLoad({ filter: /runtime[\\/]config[\\/]index\.js$/ }, ({ path }) => {
      const plain = `import { ${limitNames} } from './limits.js'; export const limits = { ${limitNames} };`;
      return { contents: sourceOf(path).replace(/^export \* as limits .*$/m, plain) };
    });
  },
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
      const imports = whole.map((file) => `import '${specifierOf(file)}';`);
      return { contents: `${sourceOf(path)}\n${imports.join('')}` };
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
const ownFile = "__filename.replace(/\\.code\\.cjs$/, '.cjs')";
const moduleUrl = `${strict} const moduleUrl = require('node:url').pathToFileURL(${ownFile}).href;`;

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
    plugins: [plainLimits, fewParts, lateStringWidth],
    // The unused parts of the AWS SDK can be dropped from its ES modules only.
    mainFields: ['module', 'main'],
    // The SDK warns that later versions need a newer Node.js, but users cannot replace this one.
    define: { 'process.env.AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED': '"true"' },
    outExtension: { '.js': '.cjs' },
    write: false,
    metafile: true,
  });
  const own = Object.keys(metafile.inputs).filter((path) => path.startsWith('dist/'));
  const variables = own.flatMap(
    (path) => sourceOf(resolve(path)).match(/(?<=^export let )\w+/gm) ?? [],
  );
  for (const { path, text } of outputFiles) {
    const isOwn = !text.includes('node_modules/');
    const banner = text.includes('import.meta.url') ? moduleUrl : strict;
    const { code } = await transform(withoutImportCalls(text), {
      format: 'cjs',
      define: { 'import.meta.url': 'moduleUrl' },
      platform: 'node',
      target,
      banner,
    });
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, withLateBuiltins(withDirectExports(code, isOwn ? variables : null)));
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
function writeImportEntries(namesOf) {
  const message =
    'themis-engine was bundled into this program, but needs its own files. Mark it as external: ' +
    '--external:themis-engine for esbuild, "externals" for webpack, "external" for rollup.';
  const error = `Object.assign(new Error('${message}'), { code: 'THEMIS_CONFIG_INVALID' })`;
  const check = `if (!import.meta.url?.includes('/${folder}/external.js')) throw ${error};\n`;
  writeFileSync(join(folder, 'external.js'), check);
  for (const entry of ['index', ...modules]) {
    const exported = `export { ${namesOf(entry).join(', ')} } from './${entry}.cjs';`;
    writeFileSync(join(folder, `${entry}.js`), `import './external.js';\n${exported}\n`);
  }
}

/**
 * Moves the code of an entry aside, and puts its loader there. Jest, bundlers and tracers follow
 * the plain `require`. Node.js reads the names for `import` from the line that never runs.
 */
function writeLoader(entry, names) {
  const path = join(folder, `${entry}.cjs`);
  const code = `./${basename(entry)}.code.cjs`;
  renameSync(path, join(dirname(path), code));
  const lines = [
    strict,
    `const cache = require('./${'../'.repeat(entry.split('/').length - 1)}code-cache.cjs');`,
    'const isCached = cache.isUsable(module);',
    `module.exports = isCached ? cache.load(__filename.slice(0, -3) + 'code.cjs') : require('${code}');`,
    `0 && (module.exports = { ${names.join(', ')} });`,
    // The tasks of a pool differ too much to wait for a typical one.
    ...(pools.some((name) => entry === `workers/${name}`) ? ['cache.save();'] : []),
  ];
  writeFileSync(path, `${lines.join('\n')}\n`);
}

/** CommonJS, so that the command starts without Node's loader of ES modules. */
function writeCommand() {
  const text = `#!/usr/bin/env node
function printsVersion([word, ...rest]) {
  if (rest.length > 0 || (word !== '--version' && word !== '-V')) return false;
  try {
    return require('node:fs').writeSync(1, '${version}\\n') > 0;
  } catch {
    // The whole program waits for the output, or reports its error.
    return false;
  }
}
if (!printsVersion(process.argv.slice(2))) require('./main.cjs');
`;
  writeFileSync(join(folder, 'admin/cli/package.json'), '{ "type": "commonjs" }\n');
  writeFileSync(join(folder, 'admin/cli/main.js'), text);
}

/** `import()` would start the loader of ES modules, scan the file for exports and skip the cache. */
function withoutImportCalls(text) {
  const call = /\bimport\(("(?:\.\.?\/[^"]+\.cjs|prom-client)")\)/g;
  return text.replace(call, 'Promise.resolve().then(() => require($1))');
}

/** Loads the larger modules of Node.js at their first use; the proxy then replaces itself. */
function withLateBuiltins(code) {
  const line = /^var (\w+) = (require\("node:(?:crypto|child_process|fs\/promises)"\));$/gm;
  return code.replace(line, 'var $1 = new Proxy({}, { get: (_, name) => ($1 = $2)[name] });');
}

/**
 * esbuild exports a copy whose getters look each name up in the original. V8 cannot compile that
 * away: it took a tenth of the event loop's time for a put. Even defining the getters is slow, so
 * our own code exports plain values, except for its `variables`. Null: other packages' code.
 */
function withDirectExports(code, variables) {
  const copied = 'module.exports = __toCommonJS(stdin_exports);';
  // A file that only runs exports nothing.
  if (!code.includes('__toCommonJS')) return code;
  const [getters, list] = /^__export\d*\(stdin_exports, \{\n([^;]*)\n\}\);$/m.exec(code) ?? [];
  if (!code.includes(copied)) throw new Error('esbuild writes exports in another way');
  // `__esm` wraps a module that assigns its exports at its first use.
  if (list === undefined || variables === null || code.includes('__esm(')) {
    const original = '__defProp(stdin_exports, "__esModule", { value: true })';
    return code.replace(copied, `module.exports = ${original};`);
  }
  const fields = list.replace(/(\S+): \(\) => ([^,\n]+)/g, (_, name, value) => {
    const isVariable = variables.some((one) => value.includes(one));
    return isVariable ? `get ${name}() { return ${value}; }` : `${name}: ${value}`;
  });
  const rest = code.replace(getters, '').replace(copied, '');
  return `${rest}module.exports = __defProp({\n${fields}\n}, "__esModule", { value: true });\n`;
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
    ...platforms.map(({ name }) => `../../prebuilds/${name}/themis.node`),
  ];
  const resolved = files.map((file) => `require.resolve('${file}')`);
  return `0 && [${resolved.join(', ')}, require('classic-level')];\n`;
}

// Names of shared parts change with their contents.
for (const path of [folder, 'dist/cache']) await rm(path, { recursive: true, force: true });
copyTypes(['dist/src/index.d.ts', ...modules.map((name) => `dist/src/modules/${name}/index.d.ts`)]);
writeFileSync(join(folder, 'types', 'package.json'), '{ "type": "commonjs" }\n');
const forThreads = { ...shared, outbase: 'dist', plugins: [plainLimits, usedImportsOnly] };
// CommonJS, so that a thread starts without Node's loader of ES modules.
const { outputFiles } = await build({
  ...forThreads,
  format: 'cjs',
  outExtension: { '.js': '.cjs' },
  banner: { js: moduleUrl },
  define: { 'import.meta.url': 'moduleUrl' },
  entryPoints: threads.map((name) => `dist/workers/${name}.js`),
  write: false,
});
mkdirSync(join(folder, 'workers'));
for (const { path, text } of outputFiles) writeFileSync(path, withLateBuiltins(text));
await build({ ...forThreads, format: 'esm', entryPoints: ['dist/workers/faults.js'] });
const entries = {
  index: library,
  ...Object.fromEntries(modules.map((name) => [name, `dist/src/modules/${name}/index.js`])),
  'admin/cli/main': command,
  // This thread runs a whole store, so it shares the parts of the library.
  'workers/owner': 'dist/workers/owner.js',
  ...Object.fromEntries(benchmarks.map((name) => [`bench/${name}`, `dist/bench/${name}.js`])),
};
const namesOf = await writeSplit(entries);
copyFileSync('workers/code-cache.cjs', join(folder, 'code-cache.cjs'));
for (const entry of Object.keys(entries)) writeLoader(entry, namesOf(entry));
for (const name of threads) writeLoader(`workers/${name}`, ['run']);
writeImportEntries(namesOf);
appendFileSync(join(folder, 'index.cjs'), namesForTracers());
writeCommand();
