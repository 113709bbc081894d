/**
 * Writes the few lines that stand at the path of each entry. `<entry>.cjs` loads `<entry>.code.cjs`
 * through code-cache.cjs, and `<entry>.js` exports the same module for `import`.
 */
import { appendFileSync, copyFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { platforms } from '../native/platforms.mjs';
import { command, folder, libraries, pools, threads } from './entries.mjs';

function write(path, ...lines) {
  writeFileSync(join(folder, path), `${lines.join('\n')}\n`);
}

/** npm only warns of `engines`. Bun and Deno report a version of Node.js that says little. */
function versionCheck(engines) {
  const major = Number(/\d+/.exec(engines.node)[0]);
  const message = `'Themis needs Node.js ${major} or newer; upgrade from ' + process.version + '.'`;
  return [
    'const { node, bun, deno } = process.versions;',
    `if (parseInt(node, 10) < ${major} && !bun && !deno) {`,
    `  throw Object.assign(new Error(${message}), { code: 'THEMIS_CONFIG_INVALID' });`,
    '}',
  ];
}

/**
 * Jest, bundlers and tracers follow the plain `require`. Node.js reads the names for `import` from
 * the line that never runs.
 */
function writeLoader({ name, exports }, engines) {
  const code = `./${basename(name)}.code.cjs`;
  const isPool = pools.some((pool) => name === `workers/${pool}`);
  write(
    `${name}.cjs`,
    "'use strict';",
    ...versionCheck(engines),
    `const cache = require('./${'../'.repeat(name.split('/').length - 1)}code-cache.cjs');`,
    'const isCached = cache.isUsable(module);',
    `module.exports = isCached ? cache.load(__filename.slice(0, -3) + 'code.cjs') : require('${code}');`,
    `0 && (module.exports = { ${exports.join(', ')} });`,
    // The tasks of a pool differ too much to wait for a typical one.
    ...(isPool ? ['cache.save();'] : []),
  );
}

function writeImportEntry({ name, exports }) {
  write(
    `${name}.js`,
    "import './external.js';",
    `export { ${exports.join(', ')} } from './${name}.cjs';`,
  );
}

/** Some bundlers cannot run CommonJS in their output, so this is an ES module that loads first. */
function writeExternalCheck() {
  const message =
    'themis-engine was bundled into this program, but needs its own files. Mark it as external: ' +
    '--external:themis-engine for esbuild, "externals" for webpack, "external" for rollup.';
  const error = `Object.assign(new Error('${message}'), { code: 'THEMIS_CONFIG_INVALID' })`;
  write('external.js', `if (!import.meta.url?.includes('/${folder}/external.js')) throw ${error};`);
}

function writeCommand(version) {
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
if (!printsVersion(process.argv.slice(2))) require('./main.cjs');`;
  write(`${command}.js`, text);
  write(join(dirname(command), 'package.json'), '{ "type": "commonjs" }');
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

export function writeEntryFiles(chunks, { engines, version }) {
  copyFileSync('scripts/code-cache.cjs', join(folder, 'code-cache.cjs'));
  for (const entry of chunks.filter(({ isEntry }) => isEntry)) {
    writeLoader(entry, engines);
    if (entry.name in libraries) writeImportEntry(entry);
  }
  appendFileSync(join(folder, 'index.cjs'), namesForTracers());
  writeExternalCheck();
  writeCommand(version);
}
