/** Buckets and their files, read as `themis file list` reads them. */
import type { Themis } from '../../../api/database/index.ts';
import { listBuckets, openFiles } from '../../../modules/files/index.ts';
import type { ConsoleViews } from '../model.ts';
import { firstRows } from './value-text.ts';

export async function showBuckets(store: Themis): Promise<ConsoleViews['buckets']> {
  return firstRows(await listBuckets(store));
}

export async function showFiles(
  store: Themis,
  query: URLSearchParams,
): Promise<ConsoleViews['files']> {
  const files = openFiles(store, query.get('bucket') ?? '');
  const { rows, hasMore } = await firstRows(files.list({ prefix: query.get('prefix') ?? '' }));
  return { rows: rows.map(({ metadata: _, ...row }) => row), hasMore };
}
