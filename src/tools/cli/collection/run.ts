/** themis collection list, check and drop. */
import { keyText, listCollections } from '../../../modules/collection/index.ts';
import { ThemisError } from '../../../runtime/base/index.ts';
import type { Answer, CliContext } from '../common/command.ts';
import { exitCodes } from '../common/exit-codes.ts';
import { queryStore, readStore, withStore } from '../common/with-store.ts';
import { renderTable } from '../text/table.ts';
import { namedCollection } from './named-collection.ts';

export function list(context: CliContext): Promise<Answer> {
  return queryStore(context, async (store) => {
    const { collections, sublevels } = await listCollections(store);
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
    const notes = collections.flatMap(({ name, unfinished }) =>
      unfinished.map((pass) => `Unfinished in ${name}: ${pass}`),
    );
    const text = notes.length === 0 ? table : [table.trimEnd(), '', ...notes].join('\n');
    return {
      value: { collections, sublevels },
      text: rows.length > 0 ? text : 'There is no collection or sublevel.',
    };
  });
}

export function drop(context: CliContext): Promise<Answer> {
  const index = context.settings.text('index');
  return withStore(context, async (store) => {
    const collection = await namedCollection(context, store);
    const { name } = collection;
    if (index === null) await store.dropCollection(name, { signal: context.signal });
    else if (!(await collection.dropIndex(index))) {
      const message = `${name} has no index ${index}; see themis collection list`;
      throw new ThemisError('THEMIS_KEY_NOT_FOUND', message);
    }
    const text = `dropped the ${index === null ? 'collection' : `index ${index} of`} ${name}`;
    return { value: { collection: name, index }, isLine: true, text };
  });
}

export function check(context: CliContext): Promise<Answer> {
  const repairs = context.settings.isOn('repair');
  return (repairs ? withStore : readStore)(context, async (store) => {
    let hasInvalid = false;
    const onInvalid = (key: Buffer, why: string): void => {
      hasInvalid = true;
      context.terminal.note(`the record ${keyText(key)} ${why}; replace or delete it\n`);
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
