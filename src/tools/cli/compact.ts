/** themis compact: frees the disk space of deleted and replaced values. */

import type { Answer, CommandContext } from './common/command.js';
import { withStore } from './common/with-store.js';
import { bytesText } from './text/units-text.js';

export function run(context: CommandContext): Promise<Answer> {
  const { settings, signal } = context;
  const history = settings.isOn('dropHistory') ? 'drop' : undefined;
  return withStore(context, async (store) => {
    await store.compactRange({ history, signal });
    const { diskBytes } = await store.contents({ signal });
    return { value: { diskBytes }, text: `Compacted. The store takes ${bytesText(diskBytes)}.` };
  });
}
