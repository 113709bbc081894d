/** Reads the declarations that the compiler wrote. It indents them evenly, so lines are enough. */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

export interface Documented {
  /** On one line. */
  readonly code: string;
  /** The comment above it; paragraphs are separated by an empty line. */
  readonly comment: string;
}

export interface Declaration extends Documented {
  readonly name: string;
  readonly kind: string;
  /** Of a class or an interface, whose `code` is only its first line. */
  readonly members: readonly Documented[];
}

const opening =
  /^(?:export )?(?:declare )?(?:abstract )?(class|interface|type|function|const) (\w+)/;

/** The declarations of a file and of all that it imports. Overloads have one name. */
export function readDeclarations(entries: readonly string[]): Declaration[] {
  const files = new Set(entries);
  const found: Declaration[] = [];
  for (const file of files) {
    // The protocol's messages are not public, and some have the names of public types.
    if (file.includes(join('rpc', 'generated'))) continue;
    const text = readFileSync(file, 'utf8');
    for (const [, module] of text.matchAll(/['"](\.[^'"]*)\.ts['"]/g)) {
      files.add(join(dirname(file), `${module}.d.ts`));
    }
    // An augmentation of our own module is read as if it stood at the top level.
    const own = text.replace(/^declare module '\..*\{\n([\s\S]*?)^\}$/m, (_, body: string) =>
      body.replace(/^ {4}/gm, ''),
    );
    for (const { lines, comment } of statements(own.split('\n'))) {
      const [, kind, name] = opening.exec(lines[0] ?? '') ?? [];
      if (kind === undefined || name === undefined) continue;
      const hasBody = kind === 'class' || kind === 'interface';
      const body = hasBody ? lines.slice(1, -1).map((line) => line.slice(4)) : [];
      const members = statements(body).map((one) => ({ ...one, code: oneLine(one.lines) }));
      const code = oneLine(hasBody ? lines.slice(0, 1) : lines);
      found.push({ name, kind, comment, members, code: code.replace(/^(export |declare )+/, '') });
    }
  }
  return found;
}

function statements(lines: readonly string[]): { lines: string[]; comment: string }[] {
  const found: { lines: string[]; comment: string }[] = [];
  let comment: string[] = [];
  let open: string[] | null = null;
  for (const line of lines) {
    if (open === null && /^(?:\/\*\*| \*|$)/.test(line)) {
      if (line.startsWith('/**')) comment = [];
      comment.push(line.replace(/^\/\*\* ?|^ \*(?!\/) ?| ?\*\/$/g, ''));
      continue;
    }
    if (open === null) {
      open = [];
      const paragraphs = comment.join('\n').trim().split('\n\n');
      found.push({ lines: open, comment: paragraphs.map(squeezed).join('\n\n') });
      comment = [];
    }
    open.push(line);
    if (/^(?:\S.*;|\})$/.test(line)) open = null;
  }
  return found;
}

/** Without the comments inside, and without `readonly`. */
function oneLine(lines: readonly string[]): string {
  const code = lines.join(' ').replace(/\/\*\*.*?\*\/|\breadonly |import\("[^"]*"\)\./g, '');
  return squeezed(code).replace(/;$/, '').replaceAll('; }', ' }');
}

function squeezed(text: string): string {
  return text.replace(/\s+/g, ' ').trim();
}
