/** The text of docs/reference/API.md: everything that src/index.ts exports, and the types that this names. */
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { type Declaration, type Documented, readDeclarations } from './declarations.js';

const entry = fileURLToPath(new URL('../../src/index.d.ts', import.meta.url));

export const apiUrl = new URL('../../../docs/reference/API.md', import.meta.url);

/** The page is edited by hand up to this line. */
const marker = '<!-- `npm run docs` writes the rest from the types. -->';

/** Types that another page lists. */
const elsewhere: Readonly<Record<string, string>> = {
  ThemisOptions: 'OPTIONS.md#options-of-open',
  ErrorCode: 'OPTIONS.md#errors',
};

/** Plumbing of the types, and `Results`, which is a type parameter here. */
const plumbing = new Set(['Results', 'Snapshot', 'Sublevel', 'TransactionLevel', 'Untyped']);

/** Members that are public only because another folder of src uses them. */
const internal = new Set([
  ...['ErrorHints.isLocked', 'ErrorHints.wasSent', 'ErrorHints.wasSilent'],
  ...['ThemisSnapshot.ref', 'ThemisSnapshot.sinceMs', 'ThemisSnapshot.versionIn'],
  'ReadOptions.transaction',
]);

/** `_Inferred` marks the overload that derives `K` and `V` from the encodings. */
const unlisted = /^(?:[#_]|protected |private |static |constructor\(|\[(?!Symbol))|\b_Inferred\b/;

export function exportedNames(): string[] {
  const lists = [...readFileSync(entry, 'utf8').matchAll(/^export (?:type )?\{([^}]*)\}/gm)];
  return lists.flatMap(([, list = '']) => list.match(/\w+/g) ?? []).filter((one) => one !== 'type');
}

const declarations = readDeclarations(entry);
const byName = new Map(declarations.map((one) => [one.name, one]));

function nameOf({ code }: Documented): string {
  return /^(?:abstract |get |function )*([\w.[\]]+)/.exec(code)?.[1] ?? code;
}

/** Own members, then those of the types that it extends, with `Pick` and `Omit` applied. */
function membersOf({ name, code, members }: Declaration): Documented[] {
  const own = members.filter((member) => !internal.has(`${name}.${nameOf(member)}`));
  const bases = /^(?:abstract )?\w+ \w+(?:<.*?>)? extends (.*) \{$/.exec(code)?.[1] ?? '';
  const above = [...bases.matchAll(/(Pick|Omit)<(\w+), ([^>]*)>|(\w+)(?:<[^>]*>)?/g)].flatMap(
    ([, filter, filtered, keys = '', whole]) => {
      const base = byName.get(filtered ?? whole ?? '');
      if (base === undefined) return [];
      return membersOf(base).filter(
        (one) => keys.includes(`'${nameOf(one)}'`) === (filter === 'Pick'),
      );
    },
  );
  const isNew = (one: Documented, at: number): boolean =>
    above.findIndex((other) => other.code === one.code) === at &&
    !own.some((other) => nameOf(other) === nameOf(one));
  return [...listed(own), ...above.filter(isNew)];
}

/** An overload that is left out passes its comment on. */
function listed(all: readonly Documented[]): Documented[] {
  return all.flatMap((one, at) => {
    if (unlisted.test(one.code)) return [];
    const before = all[at - 1];
    const isOverload = before?.code.includes('_Inferred') && nameOf(before) === nameOf(one);
    return [isOverload ? { ...one, comment: `${before?.comment} ${one.comment}` } : one];
  });
}

/** The right side of an alias; one that is derived from a constant gets its values. */
function definition({ code }: Declaration): string {
  const right = code.slice(code.search(/ = (?![^<]*> =)/) + 3);
  const [, list, object] = /^\(typeof (\w+)\)\[number\]$|^keyof typeof (\w+)$/.exec(right) ?? [];
  const constant = byName.get(list ?? object ?? '')?.code;
  if (constant === undefined) return right;
  const values = constant.match(list === undefined ? /'[^']*'(?=:)/g : /"[^"]*"|'[^']*'/g) ?? [];
  return values.join(' | ').replaceAll('"', "'");
}

function typesIn(code: string): Declaration[] {
  const names = code.replace(/'[^']*'/g, '').match(/\b[A-Z]\w+/g) ?? [];
  return [...new Set(names)].flatMap((name) =>
    plumbing.has(name) ? [] : (byName.get(name) ?? []),
  );
}

function cell(text: string): string {
  return text.replace(/\s+/g, ' ').trim().replaceAll('|', '\\|');
}

/** The first paragraph of a comment, without a sentence that leads on to the next. */
function summary({ comment }: Documented): string {
  return cell((comment.split('\n\n')[0] ?? '').replace(/[^.]*:$/, ''));
}

function codeCell(code: string): string {
  return code.includes('`') ? `\`\` ${cell(code)} \`\`` : `\`${cell(code)}\``;
}

function linkOf({ name, kind }: Declaration): string {
  return elsewhere[name] ?? (kind === 'type' ? '#other-types' : `#${name.toLowerCase()}`);
}

/** Splits `name(parameters): result` and `name: type` at the colon outside of all brackets. */
function row({ code, comment }: Documented): string {
  let depth = 0;
  const colon = code.split('').findIndex((char) => {
    depth += Number('({'.includes(char)) - Number(')}'.includes(char));
    return char === ':' && depth === 0;
  });
  const left = code
    .slice(0, colon)
    .replace(/^(?:abstract )?get (\w+)\(\)$/, '$1')
    .replace(/^function /, '');
  const right = code.slice(colon + 2);
  const type = left.endsWith('?') ? right.replace(/ \| undefined$/, '') : right;
  const [named] = typesIn(type);
  const result = named === undefined ? codeCell(type) : `[${codeCell(type)}](${linkOf(named)})`;
  return `| ${codeCell(left)} | ${result} | ${cell(comment)} |`;
}

function table(members: readonly Documented[]): string {
  const hasMethod = members.some(({ code }) => /^[^:]*\(/.test(code));
  const titles = hasMethod ? '| Member | Result | |' : '| Field | Type | |';
  return [titles, '|---|---|---|', ...members.map(row)].join('\n');
}

function section(one: Declaration): string {
  return [`### ${one.name}`, one.comment, table(membersOf(one))].filter(Boolean).join('\n\n');
}

/** The exports and the types that they name, by name. */
function reached(functions: readonly Documented[]): Declaration[] {
  const found = new Set(exportedNames().flatMap((name) => byName.get(name) ?? []));
  for (const { code } of functions) for (const type of typesIn(code)) found.add(type);
  for (const one of found) {
    if (one.name in elsewhere || one.kind === 'function') continue;
    const codes = one.kind === 'type' ? [definition(one)] : membersOf(one).map(({ code }) => code);
    for (const type of typesIn(codes.join(' '))) found.add(type);
  }
  return [...found]
    .filter(({ name }) => !(name in elsewhere))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** The types that the page describes. */
export function listedTypes(): string[] {
  return reached(exportedFunctions()).map(({ name }) => name);
}

function exportedFunctions(): Documented[] {
  const names = exportedNames();
  return listed(
    declarations.filter(({ kind, name }) => kind === 'function' && names.includes(name)),
  ).sort((a, b) => (a.code < b.code ? -1 : 1));
}

export function apiPage(): string {
  const head = readFileSync(apiUrl, 'utf8').split(marker)[0] + marker;
  const functions = exportedFunctions();
  const types = reached(functions);
  const shapes = types.filter(({ kind }) => kind === 'class' || kind === 'interface');
  const groupOf = (one: Declaration): string => {
    if (one.name === 'Themis') return 'The database';
    if (/(?:Options|Context|Definition|Step|Registry)$/.test(one.name)) return 'Arguments';
    const members = membersOf(one);
    if (members.every(({ code }) => /^\w+\?:/.test(code)) && one.name !== 'ErrorHints') {
      return 'Arguments';
    }
    return one.kind === 'class' || members.some(({ code }) => /^\w+[(<]/.test(code))
      ? 'Objects'
      : 'Results';
  };
  const groups = ['The database', 'Objects', 'Arguments', 'Results'].flatMap((title) => [
    `## ${title}`,
    ...shapes.filter((one) => groupOf(one) === title).map(section),
  ]);
  const aliases = types
    .filter(({ kind }) => kind === 'type')
    .map((one) => `| \`${one.name}\` | ${codeCell(definition(one))} | ${summary(one)} |`);
  const links = Object.entries(elsewhere).map(
    ([name, link]) => `| \`${name}\` | [listed here](${link}) | |`,
  );
  const others = ['| Type | Is | |', '|---|---|---|', ...aliases, ...links].join('\n');
  return `${[head, '## Functions', table(functions), ...groups, '## Other types', others].join('\n\n')}\n`;
}
