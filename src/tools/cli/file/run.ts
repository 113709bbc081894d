/** themis file list. */
import { listBuckets, openFiles } from '../../../modules/files/index.ts';
import { toTagged } from '../../../runtime/base/index.ts';
import type { Answer, CliContext } from '../common/command.ts';
import { queryStore } from '../common/with-store.ts';
import { renderTable } from '../text/table.ts';
import { printable } from '../text/text-width.ts';
import { bytesText } from '../text/units-text.ts';

export function list(context: CliContext): Promise<Answer> {
  const { settings, words, signal } = context;
  const [bucket] = words;
  const [prefix, limit] = [settings.text('prefix') ?? '', Number(settings.number('limit'))];
  return queryStore(context, async (store) => {
    if (bucket === undefined) {
      const names = (await listBuckets(store))
        .filter((one) => one.startsWith(prefix))
        .slice(0, limit);
      return {
        value: names.map((name) => ({ name })),
        text: names.join('\n') || 'There is no bucket.',
      };
    }
    const files = await Array.fromAsync(openFiles(store, bucket).list({ prefix, limit, signal }));
    const rows = files.map(({ name, bytes, contentType, modifiedMs }) => {
      const cells = [name, bytesText(bytes), contentType, new Date(modifiedMs).toISOString()];
      return cells.map((cell) => printable(Buffer.from(cell)));
    });
    const table = renderTable(['NAME', 'SIZE', 'TYPE', 'MODIFIED'], rows);
    return {
      value: toTagged(files) as object,
      text: rows.length > 0 ? table : 'There is no such file.',
    };
  });
}
