/** The imports that the bundle resolves in its own way. */
import { resolve } from 'node:path';

const stringWidthShim = resolve('scripts/late-string-width.mjs');

export const lateStringWidth = {
  name: 'late-string-width',
  resolveId: {
    filter: { id: /^string-width$/ },
    handler: (_, importer) => (importer === stringWidthShim ? null : stringWidthShim),
  },
};

const lateImport = /(?<!typeof )\bimport\('[^']+'\)/g;
const notLoadedImport = `import { throwNotLoaded } from ${JSON.stringify(resolve('scripts/late-import.mjs'))};`;

/** A chunk that loads after the package's files have gone fails with an error of Themis. */
export const lateImports = {
  name: 'late-imports',
  transform: {
    filter: { id: /(?<!\.d)\.ts$/, code: "import('" },
    handler: (code) => ({
      code: code.replace(lateImport, '$&.catch(throwNotLoaded)') + notLoadedImport,
      // No line moves.
      map: null,
    }),
  },
};

const lateRequire = /^let (\w+) = (require\("(?:piscina|node:(?:crypto|net|fs\/promises))"\));$/gm;

/**
 * These modules load when one of their exports is first read, which puts the module in the place of
 * its stand-in. They take milliseconds each, and most starts and most threads use none.
 */
export const lateModules = {
  name: 'late-modules',
  renderChunk: (code) => ({
    code: code.replace(lateRequire, (line, name, load) =>
      // An import of the whole module copies its exports.
      code.includes(`__toESM(${name},`)
        ? line
        : `let ${name} = new Proxy({}, { get: (_, key) => (${name} = ${load})[key] });`,
    ),
    // No line moves.
    map: null,
  }),
};

const prefix = 'required-package:';

/**
 * Keeps these packages out of the bundle.
 *
 * An `import()` of one of them or of a built-in module leads to a chunk that requires it. A real
 * `import()` fails under Jest, and excludes its file from the code cache. Rolldown's option
 * `dynamicImportInCjs` would also convert the imports by which benchmarks load ES modules.
 */
export function externalPackages(names) {
  return {
    name: 'external-packages',
    resolveDynamicImport(name) {
      return names.includes(name) || name.startsWith('node:') ? `${prefix}${name}` : null;
    },
    load: {
      filter: { id: new RegExp(`^${prefix}`) },
      handler: (id) => ({
        code: `module.exports = require('${id.slice(prefix.length)}');`,
        moduleSideEffects: true,
      }),
    },
    // The option `external` would take effect before the hook above.
    resolveId: {
      filter: { id: names.map((name) => new RegExp(`^${name}(/|$)`)) },
      handler: (id) => ({ id, external: true, moduleSideEffects: false }),
    },
  };
}
