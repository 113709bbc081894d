/** themis collection list and check. */
import type { Themis } from '../../../api/database/index.js';
import { readDefinitions } from '../../../modules/collection/index.js';
import type { Answer, CommandContext } from '../common/command.js';
import { exitCodes } from '../common/exit-codes.js';
import { printedKey } from '../common/key-argument.js';
import { readStore, withStore } from '../common/with-store.js';
import { renderTable } from '../text/table.js';
import { namedCollection } from './named-collection.js';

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
        const texts = indexes.map(({ name, fields, unique, nulls, state }) => {
          const traits = [
            unique && 'unique',
            nulls && `nulls ${nulls}`,
            state !== 'ready' && state,
          ];
          return [`${name}(${fields.join(', ')})`, ...traits.filter(Boolean)].join(' ');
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
  const repairs = context.settings.isOn('repair');
  return (repairs ? withStore : readStore)(context, async (store) => {
    let hasInvalid = false;
    const onInvalid = (key: Buffer, why: string): void => {
      hasInvalid = true;
      context.terminal.note(`the record ${printedKey(key)} ${why}; replace or delete it\n`);
    };
    const collection = await namedCollection(context, store);
    const checks = await collection.check({ repairs, onInvalid });
    const rows = checks.map(({ index, entries, missing, stale }) =>
      [index, entries, missing, stale].map(String),
    );
    const wasWrong = checks.some(({ missing, stale }) => missing + stale > 0);
    const table = renderTable(['INDEX', 'ENTRIES', 'MISSING', 'STALE'], rows).trimEnd();
    const lines = [rows.length > 0 ? table : 'No index is ready.'];
    if (wasWrong && !repairs) lines.push('Add --repair to fix the indexes.');
    if (wasWrong && repairs)
      lines.push(
        hasInvalid ? 'Fix the named records, and repair again.' : 'These entries are repaired.',
      );
    const isWrong = hasInvalid || (wasWrong && !repairs);
    return {
      value: checks,
      text: lines.join('\n'),
      exitCode: isWrong ? exitCodes.unhealthy : exitCodes.ok,
    };
  });
}
