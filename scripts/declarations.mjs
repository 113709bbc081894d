/** Copies the compiler's declarations of the public API, and all that they refer to. */
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { folder, libraries } from './entries.mjs';

export function copyDeclarations() {
  const sources = Object.values(libraries);
  const files = new Set(sources.map((source) => join('dist', dirname(source), 'index.d.ts')));
  for (const file of files) {
    const copy = join(folder, 'types', relative('dist/src', file));
    mkdirSync(dirname(copy), { recursive: true });
    copyFileSync(file, copy);
    for (const [, module] of readFileSync(file, 'utf8').matchAll(/['"](\.[^'"]*)\.js['"]/g)) {
      files.add(join(dirname(file), `${module}.d.ts`));
    }
  }
  writeFileSync(join(folder, 'types', 'package.json'), '{ "type": "commonjs" }\n');
}
