/** No error vanishes without a reason, and none is judged by its message. */
import { lineAt, type Tree, typeScriptBelow } from './tree.ts';

const constant = /undefined|null|void 0|true|false|\d+|' ?'|\[\]|\{ ?\}/.source;
const idle = 'ignore|nothing|noop';
/** A function that only returns a constant, or one whose name says that it does nothing. */
const emptyHandler = new RegExp(`^(?:(?:async )?(?:\\([^)]*\\)|\\w+) => (?:${constant})|${idle})$`);

export function checkDroppedErrors(tree: Tree): string[] {
  return typeScriptBelow(tree, 'src/', 'workers/').flatMap(({ path, text, code }) => {
    return [...code.matchAll(/\.(catch|then)\(/g)].flatMap(({ 0: call, 1: method, index }) => {
      const handler = argumentsAt(code, index + call.length)[method === 'then' ? 1 : 0] ?? '';
      if (!emptyHandler.test(handler)) return [];
      const advice = 'handle it, record an event, or give the reason to harmless()';
      return `${path}:${lineAt(text, index)}: a dropped rejection; ${advice}`;
    });
  });
}

/** The arguments of the call whose parenthesis ends at `start`, each on one line. */
function argumentsAt(code: string, start: number): string[] {
  const found = [''];
  for (let [at, depth] = [start, 0]; at < code.length; at++) {
    const character = code.charAt(at);
    if ('([{'.includes(character)) depth++;
    if (')]}'.includes(character) && depth-- === 0) break;
    if (character === ',' && depth === 0) found.push('');
    else found[found.length - 1] += character;
  }
  return found.map((argument) => argument.trim().replace(/\s+/g, ' '));
}

/** The names that this code gives to sentences for people. */
const sentenceNames = ['message', 'why', 'reason', 'refusal', 'finding', 'report', 'sentence'];
const errorText = /messageOf\([^()]*\)|String\((?:error|cause)\)/.source;
const searches = 'includes|startsWith|endsWith|indexOf|match|matchAll|search|split';
/** Chaos checks the words that other processes print. */
const readsSentences = /^src\/tools\/chaos\//;

/** A sentence may contain a path or a key, and its words change with the system and the release. */
export function checkReadMessages(tree: Tree): string[] {
  const files = typeScriptBelow(tree, 'src/', 'workers/');
  return files
    .filter(({ path }) => !readsSentences.test(path))
    .flatMap(({ path, text, code }) => {
      return messageReads(text, code).map((index) => {
        return `${path}:${lineAt(text, index)}: reads a message; give the error a code or a hint`;
      });
    });
}

/** Where a sentence is searched, matched, or compared with words. */
function messageReads(text: string, code: string): number[] {
  const copy = new RegExp(String.raw`(\w+) = (?:${errorText}|[\w.]+\.message\b)`, 'g');
  const names = [...sentenceNames, ...[...code.matchAll(copy)].map(([, name]) => name)];
  const sentence = String.raw`\b(?:${errorText}|(?:${names.join('|')})\b)`;
  const searched = String.raw`${sentence}(?:\??\.\w+\(\))*\??\.(?:${searches})\(`;
  const matched = String.raw`\.(?:test|exec)\([^()]*${sentence}(?!\.\w+\))`;
  const compared = String.raw`${sentence}(?: [!=]== |\.replace\()'[A-Z]\w* `;
  const reads = [
    ...code.matchAll(new RegExp(`${searched}|${matched}`, 'g')),
    ...text.matchAll(new RegExp(compared, 'g')),
  ];
  return reads.map(({ index }) => index);
}
