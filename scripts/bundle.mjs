/**
 * A step of `npm run build`: bundles the sources into `dist/bundle`, which is the code of
 * the package. Hundreds of small modules take ten times as long to load as one file, and a store
 * starts several threads.
 *
 * The bundle is CommonJS. Both `import` and `require` load it, and threads and the command start
 * without Node's loader of ES modules.
 */
import { readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { relative, resolve } from 'node:path';
import { build } from 'rolldown';
import { writeConsolePage } from './console-page.mjs';
import { folder, programs, threads } from './entries.mjs';
import { writeEntryFiles } from './entry-files.mjs';
import { externalPackages, lateImports, lateModules, lateStringWidth } from './plugins.mjs';
import { writeThirdParty } from './third-party.mjs';

const manifest = JSON.parse(readFileSync('package.json', 'utf8'));

const external = Object.keys({ ...manifest.dependencies, ...manifest.peerDependencies });

/** It adds `db.collection`. Any other module of ours is dropped where its exports are unused. */
const withSideEffects = resolve('src/modules/collection/method.ts');

function hasSideEffects(id, isExternal) {
  if (isExternal) return false;
  // Undefined leaves the answer to the manifest of the package.
  return relative('.', id).includes('node_modules') ? undefined : id === withSideEffects;
}

/** A chunk has the files whose paths begin so, and what they import. */
const chunkRoots = {
  base: [
    'scripts/late-import.mjs',
    'src/runtime/base',
    'src/runtime/config',
    'src/runtime/io/time',
    'src/runtime/io/files/file-system-node.ts',
    'src/runtime/io/files/spool-file.ts',
    'src/runtime/io/process/package-folder.ts',
  ],
  core: [programs.index],
};

/** Returns the chunks. */
async function bundle(input, output) {
  const result = await build({
    input,
    preserveEntrySignatures: 'strict',
    plugins: [lateStringWidth, lateImports, lateModules, externalPackages(external)],
    platform: 'node',
    // Only a checkout has it.
    external: ['benchmark'],
    // The unused parts of the AWS SDK can be dropped from its ES modules only.
    resolve: { mainFields: ['module', 'main'] },
    optimization: { inlineConst: { mode: 'all' } },
    treeshake: { moduleSideEffects: hasSideEffects },
    transform: {
      target: 'node26',
    },
    output: {
      dir: folder,
      format: 'cjs',
      strict: true,
      esModule: true,
      entryFileNames: '[name].code.cjs',
      chunkFileNames: 'chunks/[name]-[hash].cjs',
      minifyInternalExports: false,
      // V8 checks at each use of a `const` whether it is initialized.
      topLevelVar: true,
      comments: { legal: true, annotation: false, jsdoc: false },
      sourcemap: true,
      sourcemapExcludeSources: true,
      // V8 keeps a source with any other character in two bytes for each.
      minify: {
        compress: false,
        mangle: false,
        codegen: { removeWhitespace: false, asciiOnly: true },
      },
      ...output,
    },
  });
  return result.output.filter(({ type }) => type === 'chunk');
}

/**
 * A bundler makes a chunk for each combination of entries. All that the library loads at its start
 * stays in two: `base`, which the command needs before it opens a store, and `core`.
 */
function bundlePrograms() {
  const groups = Object.entries(chunkRoots).map(([name, roots]) => {
    const paths = roots.map((root) => resolve(root));
    return { name, test: (id) => paths.some((path) => id.startsWith(path)) };
  });
  return bundle(programs, { codeSplitting: { groups } });
}

function bundleThread(name, output = {}) {
  return bundle({ [`workers/${name}`]: `workers/${name}.ts` }, { codeSplitting: false, ...output });
}

// The names of chunks change with their contents.
for (const path of [folder, 'dist/cache']) await rm(path, { recursive: true, force: true });
const chunks = await bundlePrograms();
for (const name of threads) chunks.push(...(await bundleThread(name)));
await bundleThread('faults', { format: 'esm', entryFileNames: '[name].js' });
writeEntryFiles(chunks, manifest);
const modules = chunks.flatMap(({ moduleIds }) => moduleIds.map((id) => relative('.', id)));
writeThirdParty([...modules, ...(await writeConsolePage())]);
