/** themis compact: frees the disk space of deleted and replaced values. */

import type { Answer, CliContext } from './common/command.ts';
import { withStore } from './common/with-store.ts';
import { bytesText } from './text/units-text.ts';

export function run(context: CliContext): Promise<Answer> {
  const { settings, signal } = context;
  const history = settings.isOn('dropHistory') ? 'drop' : undefined;
  return withStore(context, async (store) => {
    await store.compactRange({ history, signal });
    const { diskBytes } = await store.contents({ signal });
    return { value: { diskBytes }, text: `Compacted. The store takes ${bytesText(diskBytes)}.` };
  });
}
