/** Tells the command line what a key belongs to, also in the sublevel of an application. */
import type { Themis } from '../../api/database/index.ts';
import { bufferOf, latin1, sublevelBounds, toTagged } from '../../runtime/base/index.ts';
import { unlessRefused } from '../../runtime/io/index.ts';
import { parsedDefinition, type StoredDefinition } from './definition.ts';
import { asBuffers, definitionsPrefix, recordIn } from './layout.ts';

export interface KeyPlace {
  /** As the option `sublevel`, such as `shop/eu`; empty for a key outside of sublevels. */
  readonly application: string;
  /** The key as that application has it, a character for each byte. */
  readonly ownKey: string;
  /** The collection whose definition, record or index entry would have this key. */
  readonly collection: string | undefined;
  readonly isRecord: boolean;
}

export interface FoundCollection {
  readonly application: string;
  readonly name: string;
  readonly definition: StoredDefinition;
}

/** `findCollections` visits so many sublevels. */
const seeksMax = 1_000;

export function placeOf(key: Uint8Array): KeyPlace {
  const text = latin1(key);
  const prefix = /^(?:![\w.-]+!)*/.exec(text)?.[0] ?? '';
  const ownKey = text.slice(prefix.length);
  return {
    application: prefix.slice(1, -1).replaceAll('!!', '/'),
    ownKey,
    collection: /^!\$(?:!([^!$]+)$|([^!$]+)[!$])/.exec(ownKey)?.slice(1).join(''),
    isRecord: /^!\$[#%-~]+!/.test(ownKey),
  };
}

export function prefixOfApplication(application: string): string {
  return application === '' ? '' : sublevelBounds(application).prefix;
}

/** The collections of the store itself come first, and then those of its applications. */
export async function findCollections(db: Themis): Promise<FoundCollection[]> {
  const found: FoundCollection[] = [];
  const range = { gte: Buffer.from(definitionsPrefix), lt: Buffer.from('"'), ...asBuffers };
  await using keys = db.keys<Buffer>(range);
  for (let seeks = 0; seeks < seeksMax;) {
    const key = await keys.next();
    if (key === undefined) break;
    const { application, ownKey, collection: name } = placeOf(key);
    if (name === undefined || !ownKey.startsWith(definitionsPrefix)) {
      keys.seek(Buffer.from(nextPlace(prefixOfApplication(application), ownKey), 'latin1'));
      seeks++;
      continue;
    }
    const value = await db.get<Buffer, Buffer>(key, asBuffers);
    if (value !== undefined) found.push({ application, name, definition: parsedDefinition(value) });
  }
  return found;
}

/** The first key after `prefix | ownKey` that may be a definition, or lie in another application. */
function nextPlace(prefix: string, ownKey: string): string {
  if (ownKey < definitionsPrefix) return prefix + definitionsPrefix;
  if (ownKey.startsWith(definitionsPrefix)) return `${prefix}${ownKey}\0`;
  if (ownKey.startsWith('!$')) return `${prefix}!%`;
  if (!ownKey.startsWith('!')) return `${prefix.slice(0, -1)}"`;
  const sublevel = /^![^!]*(?=!)/.exec(ownKey)?.[0];
  return sublevel === undefined ? `${prefix}${ownKey}\0` : `${prefix}${sublevel}"`;
}

/** A record as tagged JSON; null for an entry that no collection has written. */
export function recordJson(key: Uint8Array, value: Uint8Array): string | null {
  const decode = () => JSON.stringify(toTagged(recordIn(bufferOf(value), key)));
  return placeOf(key).isRecord ? unlessRefused(decode, 'LEVEL_DECODE_ERROR') : null;
}
