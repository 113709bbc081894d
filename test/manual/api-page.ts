/** Writes docs/reference/API.md from what the entry points export, and the types that they name. */
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { type Declaration, type Documented, readDeclarations } from './declarations.ts';

const modules = ['queue', 'files', 'session', 'keyv', 'tus'];
const entryOf = (folder: string) =>
  fileURLToPath(new URL(`../../dist/types/${folder}index.d.ts`, import.meta.url));
const entries = ['', ...modules.map((name) => `modules/${name}/`)].map(entryOf);

export const apiUrl = new URL('../../docs/reference/API.md', import.meta.url);

/** The page is edited by hand up to this line. */
const marker = '<!-- `npm run docs` writes the rest from the types. -->';

/** Types that another page lists. */
const elsewhere: Readonly<Record<string, string>> = {
  ThemisOptions: 'OPTIONS.md#options-of-open',
  ConnectOptions: 'OPTIONS.md#options-of-connect',
  ErrorCode: 'ERROR-CODES.md',
};

/** The types that get a section, by topic. The page only names all others. */
const topics: Readonly<Record<string, readonly string[]>> = {
  'The database': ['Themis', 'SublevelMethods', 'ThemisSnapshot', 'ThemisError', 'ErrorHints'],
  Collections: ['CollectionOptions', 'Collection', 'CollectionIndex', 'PageOptions'],
  'Values and streams': ['ValueEntry', 'CountOptions', 'PutStreamOptions', 'StreamOptions'],
  Transactions: ['Transaction', 'TransactionOptions', 'TransactionList'],
  Watches: ['WatchOptions', 'Watch', 'Commit', 'Change'],
  Leases: ['LeaseOptions', 'Lease', 'LeaseList'],
  Sagas: ['SagaDefinition', 'SagaStep', 'SagaContext', 'CompensationContext', 'SagaList'],
  Backups: ['BackupOptions', 'RestoreOptions'],
  Nodes: ['NodeOptions', 'RunningNode'],
  Queues: [
    'Queue',
    'QueueOptions',
    'AddOptions',
    'WorkOptions',
    'QueueJob',
    'JobInfo',
    'FailedJob',
  ],
  Files: [
    'Files',
    'FileInfo',
    'FileWriteOptions',
    'ReadableFile',
    'RespondOptions',
    'Uploads',
    'UploadOptions',
    'UploadInfo',
  ],
  Adapters: ['SessionStoreOptions', 'KeyvThemis', 'TusStoreOptions'],
};
const described = Object.values(topics).flat();

/** Types whose section only names the members that they share with another type. */
const likes: Readonly<Record<string, string>> = {
  SublevelMethods: 'Themis',
  Transaction: 'Themis',
  CollectionIndex: 'Collection',
  CompensationContext: 'SagaContext',
  RestoreOptions: 'BackupOptions',
};

/** The options that OPTIONS.md explains for all calls. */
const common =
  /^(?:signal|(?:key|value)Encoding|sublevel|snapshot|[gl]te?|prefix|lease|ttlMs|expiresMs)\?:/;

/** These only share the name of such an option. */
const uncommon = [
  'LeaseOptions.ttlMs',
  'SessionStoreOptions.ttlMs',
  'UploadOptions.ttlMs',
  'TusStoreOptions.ttlMs',
  'UploadInfo.expiresMs',
  'WorkOptions.signal',
];

/** The head of the page describes these methods of a database. */
const levelMethods = 'get getMany has hasMany put del batch clear iterator keys values'.split(' ');

const columnsMax = 160;

/** Plumbing of the types, and `Results` and `Store`, which are type parameters here. */
const plumbing = new Set([
  'Beginning',
  ...['EachOperation', 'KeyBounds', 'LevelOperation', 'TypedOperation'],
  ...['Fields', 'FieldWith', 'IndexedValue', 'IndexFields', 'PartOf', 'Parts'],
  ...['ListElement', 'ValueAtPath'],
  ...['SchemaIssue', 'SchemaResult'],
  'AnyDatabase',
  ...['LeaseCalls', 'Lock', 'Upload'],
  'Results',
  'SessionCallback',
  'Store',
  'Snapshot',
  'Sublevel',
  'TransactionLevel',
  'Untyped',
]);

/** Members that only another folder of src, or the language itself, calls. */
const internal = new Set([
  ...['ErrorHints.isLocked', 'ErrorHints.wasSent', 'ErrorHints.wasSilent'],
  ...['ThemisSnapshot.ref', 'ThemisSnapshot.sinceMs', 'ThemisSnapshot.versionIn'],
  ...['ReadOptions.transaction', 'Collection.inTransaction', 'Transactional.inTransaction'],
  ...['Watch.[Symbol.asyncIterator]', 'Watch.return'],
]);

/** `_Inferred` marks the overload that derives `K` and `V` from the encodings. */
const unlisted = /^(?:[#_]|protected |private |static |constructor\(|\[(?!Symbol))|\b_Inferred\b/;

export function exportedNames(files = entries): string[] {
  const text = files.map((file) => readFileSync(file, 'utf8')).join('\n');
  const lists = [...text.matchAll(/^export (?:type )?\{([^}]*)\}/gm)];
  return lists.flatMap(([, list = '']) => list.match(/\w+/g) ?? []).filter((one) => one !== 'type');
}

const declarations = readDeclarations(entries);
const byName = new Map(declarations.map((one) => [one.name, one]));
// `db.collection` is declared with the collections, as an interface that joins the class.
for (const one of declarations.filter(({ name, kind }) => name === 'Themis' && kind === 'class')) {
  const added = declarations.find(({ name, kind }) => name === one.name && kind === 'interface');
  byName.set(one.name, { ...one, members: [...(added?.members ?? []), ...one.members] });
}

function nameOf({ code }: Documented): string {
  return /^(?:abstract |get |function )*([\w.[\]]+)/.exec(code)?.[1] ?? code;
}

/** Own members, then those of the types that it extends, with `Pick` and `Omit` applied. */
function membersOf({ name, code, members }: Declaration): Documented[] {
  // Only Keyv calls its adapter.
  if (name === 'KeyvThemis') return [];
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

/** Breaks a paragraph into lines, outside of code spans. */
function wrapped(text: string, indent = '', margin = 0): string {
  const lines: string[] = [];
  for (const word of text.match(/(?:`[^`]*`|\S)+/g) ?? []) {
    const longer = `${lines.at(-1)} ${word}`;
    if (lines.length > 0 && longer.length + margin <= columnsMax) lines[lines.length - 1] = longer;
    else lines.push(lines.length === 0 ? word : indent + word);
  }
  return lines.join('\n');
}

function spans(all: readonly string[]): string {
  return [...new Set(all)].map((name) => `\`${name}\``).join(', ');
}

function link(name: string): string {
  return `[${name}](${elsewhere[name] ?? `#${name.toLowerCase()}`})`;
}

/** Without type parameters, and without the `undefined` of an optional member. */
function signature(code: string): string {
  return code
    .replace(/^(?:abstract )?get (\w+)\(\)/, '$1')
    .replace(/^function /, '')
    .replace(/^(\w+)<[^(]*>\(/, '$1(')
    .replace(/^(\w+\?: .*) \| undefined$/, '$1')
    .replace('given?:', 'options?:');
}

/** The functions, and the members of the database, get a paragraph each. */
function item({ code, comment }: Documented, owner = 'Themis'): string {
  // The sections of one topic follow each other, so they need no links.
  const near = Object.values(topics).find((types) => types.includes(owner)) ?? [];
  const isFar = (name: string): boolean =>
    owner === 'Themis' ? name !== owner : !near.includes(name);
  const links = typesIn(code)
    .map(({ name }) => name)
    .filter((name) => isFar(name) && (name in elsewhere || described.includes(name)));
  // The overload with explicit types is shown, so its own sentence adds nothing.
  const text = comment
    .replace(/ The same with explicit types:.*/s, '')
    .replace(/\s*@example.*/s, '');
  const see = links.length === 0 ? '' : `See ${links.map(link).join(', ')}.`;
  const [first, rest] = [`- \`${signature(code)}\``, `${text} ${see}`.trim()];
  if (rest === '') return first;
  if (owner === 'Themis') return `${first}\n\n  ${wrapped(rest, '  ', 2)}\n`;
  return wrapped(`${first}: ${rest}`, '  ');
}

/** Names the entry point of a function or class, unless that is the main one. */
function originOf({ code }: Documented): string {
  const [, name = ''] = /^(?:function|class) (\w+)/.exec(code) ?? [];
  const module = modules.find((one) => exportedNames([entryOf(`modules/${one}/`)]).includes(name));
  return module === undefined ? '' : ` From \`themis-engine/${module}\`.`;
}

function section(name: string): string {
  const one = byName.get(name);
  if (one === undefined) throw new Error(`The API has no type ${name}.`);
  if (one.kind === 'type') return `### ${name}\n\n\`${definition(one)}\``;
  const like = byName.get(likes[name] ?? '');
  const comments = like === undefined ? [] : ['', ...membersOf(like).map(({ comment }) => comment)];
  const likeNames = like === undefined ? [] : [...membersOf(like).map(nameOf), ...levelMethods];
  const all = membersOf(one);
  const shared = all.filter(
    (member) => likeNames.includes(nameOf(member)) && comments.includes(member.comment),
  );
  const usual = all.filter(
    (member) =>
      !shared.includes(member) &&
      common.test(member.code) &&
      !uncommon.includes(`${name}.${nameOf(member)}`),
  );
  const own = all.filter((member) => !shared.includes(member) && !usual.includes(member));
  const callOptions = '[options of calls](OPTIONS.md#options-of-calls)';
  return [
    `### ${name}`,
    wrapped(one.comment.replace(/\s*@example.*/s, '') + originOf(one)),
    own.map((member) => item(member, name)).join('\n'),
    like && wrapped(`As in ${link(like.name)}: ${spans(shared.map(nameOf))}.`),
    usual.length > 0 && wrapped(`It also has these ${callOptions}: ${spans(usual.map(nameOf))}.`),
  ]
    .filter(Boolean)
    .join('\n\n');
}

/** The exports and the types that they name, by name. */
function reached(functions: readonly Documented[]): Declaration[] {
  const found = new Set(exportedNames().flatMap((name) => byName.get(name) ?? []));
  for (const { code } of functions) for (const type of typesIn(code)) found.add(type);
  for (const one of found) {
    if (['ThemisOptions', 'ErrorCode'].includes(one.name) || one.kind === 'function') continue;
    const codes = one.kind === 'type' ? [definition(one)] : membersOf(one).map(({ code }) => code);
    for (const type of typesIn(codes.join(' '))) found.add(type);
  }
  return [...found].sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** The types that the page describes or names. */
export function listedTypes(): string[] {
  return reached(exportedFunctions()).map(({ name }) => name);
}

export function fieldsOf(type: string): string[] {
  const one = byName.get(type);
  return one === undefined ? [] : membersOf(one).map(nameOf);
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
  const sections = Object.entries(topics).flatMap(([title, types]) => [
    `## ${title}`,
    ...types.map(section),
  ]);
  const others = reached(functions)
    .filter(({ kind, name }) => kind !== 'function' && !described.includes(name))
    .map(({ name }) => name);
  const parts = [
    head,
    '## Functions',
    functions.map((one) => item({ ...one, comment: `${originOf(one)} ${one.comment}` })).join('\n'),
    ...sections,
    '## Other types',
    'The package also exports these types. Your editor shows their fields and comments.',
    wrapped(`${spans(others)}.`),
  ];
  return `${parts.join('\n\n').replace(/\n{3,}/g, '\n\n')}\n`;
}
