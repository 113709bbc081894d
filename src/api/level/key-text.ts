/**
 * Tuple keys as text, for messages and the command line: `!orders!tuple["ada",4711]` is the key
 * `['ada', 4711]` of the sublevel `orders`. The store does not record encodings, so a key counts as
 * a tuple if it is no printable text, and encoding its tuple gives the same bytes.
 */
import { isUtf8 } from 'node:buffer';
import { bufferOf, fromTagged, toTagged } from '../../runtime/base/index.ts';
import { decodeTuple, encodeTuple } from './tuple-keys.ts';

/** Characters of a key that a message shows. */
const shownCharacters = 200;

/** Null for a key that is no tuple. */
export function tupleKeyText(key: Uint8Array): string | null {
  const bytes = bufferOf(key);
  if (isUtf8(bytes) && !/\p{Control}/u.test(bytes.toString())) return null;
  const sublevels = /^(?:![#-~]*!)*/.exec(bytes.toString('latin1'))?.[0] ?? '';
  // A number begins with `!`, too, so its bytes may look like the name of another sublevel.
  const starts = [...sublevels.matchAll(/![#-~]*!/g)].map(({ index }) => index);
  for (const start of [sublevels.length, ...starts.reverse()]) {
    const json = tupleJson(bytes.subarray(start));
    if (json !== null) return `${sublevels.slice(0, start)}tuple${json}`;
  }
  return null;
}

function tupleJson(bytes: Buffer): string | null {
  try {
    const tuple = decodeTuple(bytes);
    return encodeTuple(tuple).equals(bytes) ? JSON.stringify(toTagged(tuple)) : null;
  } catch {
    return null;
  }
}

/** The key that such a text stands for; null for any other text. */
export function parseTupleKey(text: string): Buffer | null {
  const [, sublevels = '', json] = /^((?:![#-~]*!)*)tuple(\[.*\])$/s.exec(text) ?? [];
  try {
    return json === undefined
      ? null
      : encodeTuple(fromTagged(JSON.parse(json)), Buffer.from(sublevels));
  } catch {
    return null;
  }
}

/** A stored key in a message. */
export function quotedKey(key: Uint8Array): string {
  const text = tupleKeyText(key) ?? JSON.stringify(bufferOf(key).toString());
  return text.length > shownCharacters ? `${text.slice(0, shownCharacters)}…` : text;
}
