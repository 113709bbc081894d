/** No error vanishes: the handler of a rejection does something, or names why it need not. */
import { lineAt, type Tree, typeScriptBelow } from './tree.js';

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
