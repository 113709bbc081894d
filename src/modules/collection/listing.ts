/** The collections and sublevels at the top of a database, for the command line and the console. */
import type { Themis } from '../../api/database/index.ts';
import { readDefinitions, unfinishedPasses } from './definition.ts';

const sublevelsMax = 10_000;

export async function listCollections(store: Themis) {
  const collections = Array.from(await readDefinitions(store), ([name, definition]) => {
    const { key, indexes } = definition;
    return { name, prefix: `!$${name}!`, key, indexes, unfinished: unfinishedPasses(definition) };
  });
  const isOfCollection = (name: string) =>
    name === '$' || collections.some((one) => `${name}$`.startsWith(`$${one.name}$`));
  const names = (await sublevelNames(store)).filter((name) => !isOfCollection(name));
  const sublevels = names.map((name) => ({ name, prefix: `!${name}!` }));
  return { collections, sublevels };
}

/** Reads one key of each sublevel of the database. */
async function sublevelNames(store: Themis): Promise<string[]> {
  const names: string[] = [];
  await using keys = store.keys<Buffer>({
    gte: Buffer.from('!'),
    lt: Buffer.from('"'),
    keyEncoding: 'buffer',
  });
  for (let key = await keys.next(); key && names.length < sublevelsMax; key = await keys.next()) {
    const [, name] = /^!([#-~]+)!/.exec(key.toString('latin1')) ?? [];
    if (name === undefined) continue;
    names.push(name);
    keys.seek(Buffer.from(`!${name}"`));
  }
  return names;
}
