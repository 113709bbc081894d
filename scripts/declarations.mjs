/**
 * The last step of `npm run build`: checks the types of `src`, and copies the declarations of the
 * public API, and all that they refer to, into the bundle.
 */
import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { folder, libraries } from './entries.mjs';

const compiler = ['node_modules/typescript/bin/tsc', '-p', 'src'];
const { status } = spawnSync(process.execPath, compiler, { stdio: 'inherit' });
if (status !== 0) process.exit(status ?? 1);

const specifier = /(['"])(\.[^'"]*)\.ts\1/g;
const folders = Object.values(libraries).map((source) => relative('src', dirname(source)));
const files = new Set(folders.map((library) => join(library, 'index.d.ts')));
for (const file of files) {
  const text = readFileSync(join('dist', 'types', file), 'utf8');
  const copy = join(folder, 'types', file);
  mkdirSync(dirname(copy), { recursive: true });
  // Every setting of a user's compiler resolves `.js`.
  writeFileSync(copy, text.replace(specifier, '$1$2.js$1'));
  for (const [, , module] of text.matchAll(specifier)) {
    files.add(join(dirname(file), `${module}.d.ts`));
  }
}
writeFileSync(join(folder, 'types', 'package.json'), '{ "type": "commonjs" }\n');
