/** themis collection list and check. */
import type { Themis } from '../../../api/database/index.js';
import {
  checkCollection,
  readDefinitions,
  type StoredDefinition,
} from '../../../modules/collection/index.js';
import { ThemisError } from '../../../runtime/base/index.js';
import type { Answer, CommandContext } from '../common/command.js';
import { exitCodes } from '../common/exit-codes.js';
import { readStore } from '../common/with-store.js';
import { renderTable } from '../text/table.js';

const sublevelsMax = 10_000;

export function list(context: CommandContext): Promise<Answer> {
  return readStore(context, async (store) => {
    const collections = Array.from(await readDefinitions(store), ([name, { key, indexes }]) => {
      return { name, prefix: `!$${name}!`, key, indexes };
    });
    const isOfCollection = (name: string) =>
      name === '$' || collections.some((one) => `${name}$`.startsWith(`$${one.name}$`));
    const names = (await sublevelNames(store)).filter((name) => !isOfCollection(name));
    const sublevels = names.map((name) => ({ name, prefix: `!${name}!` }));
    const rows = [
      ...collections.map(({ name, prefix, key, indexes }) => {
        const texts = indexes.map(({ name, fields, unique, state }) => {
          return `${name}(${fields.join(', ')})${unique ? ' unique' : ''}${state === 'ready' ? '' : ` ${state}`}`;
        });
        return [name, 'collection', prefix, key.join(', '), texts.join('; ')];
      }),
      ...sublevels.map(({ name, prefix }) => [name, 'sublevel', prefix, '', '']),
    ];
    const table = renderTable(['NAME', 'KIND', 'PREFIX', 'KEY', 'INDEXES'], rows);
    return {
      value: { collections, sublevels },
      text: rows.length > 0 ? table : 'There is no collection or sublevel.',
    };
  });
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

export function check(context: CommandContext): Promise<Answer> {
  const [name = ''] = context.words;
  return readStore(context, async (store) => {
    const { key } = await storedDefinition(store, name);
    const checks = await checkCollection(store, name, key, context);
    const rows = checks.map(({ index, entries, missing, stale }) =>
      [index, entries, missing, stale].map(String),
    );
    const isWrong = checks.some(({ missing, stale }) => missing + stale > 0);
    const text =
      rows.length > 0
        ? renderTable(['INDEX', 'ENTRIES', 'MISSING', 'STALE'], rows)
        : 'No index is ready.';
    return { value: checks, text, exitCode: isWrong ? exitCodes.unhealthy : exitCodes.ok };
  });
}

/** Throws THEMIS_KEY_NOT_FOUND. */
export async function storedDefinition(store: Themis, name: string): Promise<StoredDefinition> {
  const definition = (await readDefinitions(store)).get(name);
  if (definition !== undefined) return definition;
  const message = `there is no collection ${JSON.stringify(name)}; see themis collection list`;
  throw new ThemisError('THEMIS_KEY_NOT_FOUND', message);
}
