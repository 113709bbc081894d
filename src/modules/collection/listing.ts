/** The collections and sublevels at the top of a database, for the command line and the console. */
import type { Themis } from '../../api/database/index.ts';
import { sublevelNames } from '../common/index.ts';
import { readDefinitions, unfinishedPasses } from './definition.ts';

const sublevelsMax = 10_000;

export async function listCollections(store: Themis) {
  const collections = Array.from(await readDefinitions(store), ([name, definition]) => {
    const { key, indexes } = definition;
    return { name, prefix: `!$${name}!`, key, indexes, unfinished: unfinishedPasses(definition) };
  });
  const isOfCollection = (name: string) =>
    name === '$' || collections.some((one) => `${name}$`.startsWith(`$${one.name}$`));
  const all = await sublevelNames(store, '!', /^!([#-~]+)!/, sublevelsMax);
  const names = all.filter((name) => !isOfCollection(name));
  const sublevels = names.map((name) => ({ name, prefix: `!${name}!` }));
  return { collections, sublevels };
}
