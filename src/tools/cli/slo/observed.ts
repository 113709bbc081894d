/** The source of a command's measurements: nodes (no majority needed) or a store. */
import type { Themis } from '../../../api/database/index.ts';
import type { Observable } from '../../../runtime/slo/index.ts';
import type { CliContext } from '../common/command.ts';
import { noteUnused, readStore } from '../common/with-store.ts';

export async function withObserved<T>(
  context: CliContext,
  ofNodes: (nodes: Observable) => Promise<T>,
  ofStore: (store: Themis) => Promise<T>,
): Promise<T> {
  const { settings } = context;
  // A node's folder supplies its endpoint from a file.
  const isFolder = settings.source('dir') === 'flag' && settings.source('endpoints') !== 'file';
  if (isFolder || settings.list('endpoints').length === 0) return readStore(context, ofStore);
  noteUnused(context, 'the store is a cluster');
  const { withObserver } = await import('../cluster/read.ts');
  return withObserver(context, ofNodes);
}
