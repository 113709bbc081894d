/**
 * Reads compiled modules with their imports led past the `index.js` of each folder. esbuild puts a
 * file into the part of every entry that can reach it, and through an index each can reach all.
 */
import { readFileSync } from 'node:fs';
import { dirname, resolve, sep } from 'node:path';

const named = /^(import|export) \{([^}]*)\} from ['"](\.[^'"]*)['"];$/gm;
/** `(await import(path)).name`, and `{ name } = await import(path)`. */
const late =
  /(?<=\{ (\w+) \} = await )import\(['"](\.[^'"]*)['"]\)|import\(['"](\.[^'"]*)['"]\)(?=\)\.(\w+))/g;
const sources = new Map();

/** A path as the text of an import has it: on Windows, without backslashes. */
export function specifierOf(file) {
  return file.replaceAll(sep, '/');
}

/** The pairs of the name in the other module and the name in this one. */
function namesIn(list) {
  const names = list.split(',').map((one) => one.trim().split(' as '));
  return names.filter(([name]) => name !== '').map(([name, alias = name]) => [name, alias]);
}

/** The file that defines an export, and its name there. */
function origin(file, name) {
  const own = [specifierOf(file), name];
  if (!file.endsWith(`${sep}index.js`)) return own;
  const found = new RegExp(`^export \\{ (\\S+) as ${name} \\} from '(.*)';$`, 'm').exec(
    sourceOf(file),
  );
  return found === null ? own : [found[2], found[1]];
}

/** The text of a module, with one absolute import for each name. */
export function sourceOf(file) {
  if (sources.has(file)) return sources.get(file);
  const text = readFileSync(file, 'utf8').replace(named, (_, verb, list, path) => {
    const lines = namesIn(list).map(([name, alias]) => {
      const [from, inner] = origin(resolve(dirname(file), path), name);
      return `${verb} { ${inner} as ${alias} } from '${from}';`;
    });
    return lines.join('\n');
  });
  const direct = text.replace(late, (call, before, destructured, selected, after) => {
    const name = before ?? after;
    const [from, inner] = origin(resolve(dirname(file), destructured ?? selected), name);
    return inner === name ? `import('${from}')` : call;
  });
  sources.set(file, direct);
  return direct;
}

/**
 * The files that a module imports at its start, in any form. A file that is missed here would end
 * up in a cycle of imports, and its constants would be read before they are set.
 */
export function importsOf(file) {
  const line = /^(?:import|export) (?:.* from )?['"]((?:[./]|\w:\/).*)['"];$/gm;
  const paths = sourceOf(file).matchAll(line);
  return [...paths].map(([, path]) => resolve(dirname(file), path));
}

/** A module and all that it loads at its start. */
export function loadedBy(entry) {
  const files = new Set([resolve(entry)]);
  for (const file of files) for (const imported of importsOf(file)) files.add(imported);
  return files;
}
