/** Checks on the text of files: banned words, header comments, what an index may hold. */
import { lineAt, type SourceFile, type Tree, typeScriptBelow } from './tree.ts';

interface Ban {
  readonly pattern: RegExp;
  readonly say: string;
  /** Where the ban holds; everywhere by default. */
  readonly holds?: (path: string) => boolean;
  readonly within?: 'code' | 'comments';
  /** A comment on the line, or on the one above, makes it good. */
  readonly unlessCommented?: boolean;
}

const inProduct = (path: string): boolean => /^(src|workers)\//.test(path);
const inCommandLine = (path: string): boolean => path.startsWith('src/tools/cli/');
/** The console's page runs in a browser, without io. */
const outsideIo = (path: string): boolean =>
  inProduct(path) && !/^src\/(runtime\/io|tools\/console\/page)\//.test(path);

const bans: readonly Ban[] = [
  { pattern: /(?<![.\w$])any\b(?!\s*[(:])/g, say: '`any`; use `unknown` and narrow it' },
  { pattern: /[\w$)\]]!(?![=\w])/g, say: 'a non-null `!`; use must() from base' },
  { pattern: /\bas unknown as\b/g, say: '`as unknown as`; check the type instead' },
  {
    pattern: /@ts-(?:ignore|expect-error|nocheck)/g,
    say: 'a suppressed error',
    within: 'comments',
  },
  { pattern: /\b(?:FIXME|TODO|XXX)\b/g, say: 'unfinished work', within: 'comments' },
  { pattern: /\bcatch\s*(?:\([^)]*\))?\s*\{\s*\}/g, say: 'an empty catch; handle or rethrow' },
  {
    pattern: /\.catch\(\s*(?:\(\w*\)|\w+)\s*=>\s*\{\s*\}\s*\)/g,
    say: 'an empty catch; handle or rethrow',
  },
  {
    pattern: /\.catch\(\s*(?:\(\w*\)|\w+)\s*=>\s*(?:undefined|null)\s*\)/g,
    say: 'a dropped rejection; say beside it who takes it up',
    holds: (path) => !inProduct(path),
    unlessCommented: true,
  },
  { pattern: /\.\.\.\{/g, say: 'a spread object literal; list its fields', holds: inProduct },
  {
    pattern: /\binstanceof Uint8Array\b/g,
    say: '`instanceof Uint8Array`, which fails across realms; use isBytes',
    holds: inProduct,
  },
  {
    pattern: /(?<!await )\bfc\.assert\(/g,
    say: 'a property that is not awaited, and so cannot fail',
  },
  { pattern: /\btest\.skip\b/g, say: 'a skip without a name; use testIf' },
  {
    pattern:
      /\bif \(.*(?:hasAddon|[aA]ddon\w* ===|loadLevelCalls|tableFiles).*\) return(?:;| assert\b)/g,
    say: 'a test that passes without the addon; use testAddon',
    holds: (path) => path.startsWith('test/'),
  },
  {
    pattern: /\bif \(.*(?:process\.(?:platform|arch|getuid)|spawnSync\().*\) (?:return|continue);/g,
    say: 'a test that passes where it cannot run; use testIf or skip',
    holds: (path) => path.endsWith('.test.ts'),
  },
  {
    pattern: /\bif \(.*\) \{\s+test\w*\(/g,
    say: 'a test that is not registered everywhere; use testIf',
    holds: (path) => path.endsWith('.test.ts'),
  },
  { pattern: /\bexport default\b/g, say: 'a default export; name it' },
  {
    pattern: /\bnew Error\(/g,
    say: '`new Error(`; raise a ThemisError with a code',
    holds: (path) => inProduct(path) && path !== 'src/runtime/base/errors.ts',
  },
  { pattern: /\bDate\.now\(|\bnew Date\(\)/g, say: 'wall time; use io’s Clock', holds: outsideIo },
  { pattern: /\bMath\.random\(/g, say: '`Math.random(`; use io’s Random', holds: outsideIo },
  {
    pattern: /(?<![.\w])set(?:Timeout|Interval)\(/g,
    say: 'a timer; use io’s Timers',
    holds: outsideIo,
  },
  {
    pattern: /\bprocess\.hrtime\b|\bperformance\.now\(/g,
    say: 'a clock; use io’s Clock',
    holds: outsideIo,
  },
  {
    pattern: /\bconsole\./g,
    say: '`console`; only the command line prints',
    holds: (path) => inProduct(path) && !inCommandLine(path),
  },
  {
    pattern: /\bprocess\.env\b/g,
    say: '`process.env`; read it in config',
    holds: (path) =>
      inProduct(path) && !inCommandLine(path) && !path.startsWith('src/runtime/config/'),
  },
];

const unknownCall = /(?<!new ThemisError\(\s*)'THEMIS_CALL_UNKNOWN'/g;

/** Any file may raise THEMIS_CALL_UNKNOWN. A file that tests for it has a fallback. */
export function checkFallbacks(tree: Tree): string[] {
  return typeScriptBelow(tree, 'src/')
    .filter(({ path }) => !path.endsWith('/rpc/error-status.ts'))
    .flatMap(({ path, text }) => {
      return [...text.matchAll(unknownCall)].map(({ index }) => {
        return `${path}:${lineAt(text, index)}: a fallback for an earlier release; ask for the level of the cluster`;
      });
    });
}

export function checkBanned(tree: Tree): string[] {
  const problems: string[] = [];
  for (const file of typeScriptBelow(tree, 'src/', 'workers/', 'bench/', 'test/')) {
    for (const ban of bans) {
      if (ban.holds !== undefined && !ban.holds(file.path)) continue;
      for (const match of file[ban.within ?? 'code'].matchAll(ban.pattern)) {
        const line = lineAt(file.text, match.index);
        if (ban.unlessCommented && isCommented(file, line)) continue;
        problems.push(`${file.path}:${line}: ${ban.say}`);
      }
    }
    if (outsideIo(file.path)) problems.push(...fileSystemImports(file), ...fakedGlobals(file));
  }
  return problems;
}

function isCommented(file: SourceFile, line: number): boolean {
  const around = file.comments.split('\n').slice(Math.max(0, line - 2), line);
  return around.some((text) => text.trim() !== '');
}

/** Test runners replace these globals; io keeps the real ones, under the same names. */
function fakedGlobals(file: SourceFile): string[] {
  const uses = file.code.matchAll(/(?<![.\w])(setImmediate|queueMicrotask)\b/g);
  const used = new Map([...uses].map((match) => [match[1] as string, match.index]));
  const imports = /\bimport\b[^;]*\b(?:setImmediate|queueMicrotask)\b[^;]*;/g;
  const imported = [...file.code.matchAll(imports)].join(' ');
  return [...used]
    .filter(([name]) => !imported.includes(name))
    .map(([name, at]) => `${file.path}:${lineAt(file.text, at)}: the global ${name}; import io’s`);
}

function fileSystemImports(file: SourceFile): string[] {
  return file.imports
    .filter(({ specifier }) => /^(?:node:)?fs(?:\/promises)?$/.test(specifier))
    .map(({ position }) => {
      return `${file.path}:${lineAt(file.text, position)}: the file system; use io’s FileSystem`;
    });
}

/** Every file says what it is before its first line of code. */
export function checkHeaders(tree: Tree): string[] {
  return [...typeScriptBelow(tree, 'src/', 'workers/', 'bench/', 'test/'), ...nativeFiles(tree)]
    .filter((file) => firstOf(file.comments) > firstOf(file.code))
    .map((file) => `${file.path}: opens without a comment that says what it is`);
}

function nativeFiles(tree: Tree): SourceFile[] {
  return [...tree.values()].filter((file) => /^native\/.*\.(cc|h)$/.test(file.path));
}

/** The first position where a statement or a comment stands; imports may come before it. */
function firstOf(masked: string): number {
  const found = withoutImports(masked).search(/\S/);
  return found < 0 ? Number.POSITIVE_INFINITY : found;
}

/** Blanks leading imports and includes: a header below them still comes before the code. */
function withoutImports(masked: string): string {
  const blank = (text: string): string => text.replace(/\S/g, ' ');
  return masked.replace(/^(?:\s*(?:import\b[^;]*;|#\s*(?:include|pragma)[^\n]*\n))+/, blank);
}

/** An index is a list: a header, then named re-exports and nothing else. */
export function checkIndexes(tree: Tree): string[] {
  const problems: string[] = [];
  for (const file of typeScriptBelow(tree, 'src/')) {
    if (!/^src\/(?:[\w-]+\/[\w-]+\/)?index\.ts$/.test(file.path)) continue;
    if (/\bexport\s+\*/.test(file.code)) problems.push(`${file.path}: \`export *\`; name each`);
    const rest = file.code
      .replace(/\bexport\s+(?:type\s+)?(?:\{[^}]*\}|\*\s+as\s+\w+|\*)\s+from\s*'\s*';/g, '')
      .trim();
    if (rest !== '')
      problems.push(`${file.path}: holds more than re-exports: ${rest.slice(0, 40)}`);
    if (file.path !== 'src/index.ts' && !/^\s*\/\*\*/.test(file.text)) {
      problems.push(`${file.path}: opens without the contract of the layer`);
    }
  }
  return problems;
}
