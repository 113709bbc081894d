/** The source of `backup` and `export`, and the handling of its lost large values. */

import { isThemisError, ThemisError } from '../../../runtime/base/index.js';
import { decisionAt, inspectFolder } from '../../../store/core/index.js';
import type { CommandContext } from '../common/command.js';
import { endpointsOf, storeFolder } from '../common/with-store.js';
import { escapedLine } from '../text/escapes.js';

/** The folder of `--dir` if it belongs to a node, with a warning to the user; otherwise null. */
export function stoppedNodeOf(context: CommandContext): string | null {
  if (endpointsOf(context) !== null) return null;
  const folder = storeFolder(context);
  const found = inspectFolder(context.environment.fileSystem, folder);
  if (decisionAt('recover', found) === 'refuse') return null;
  const lacks = 'it may lack the last writes, and parts of their transactions';
  context.terminal.note(`note: ${folder} is one node of a cluster; ${lacks}\n`);
  return folder;
}

/** With `--skip-lost`, a listener that names each value that is left out. */
export function lostListener({ settings, terminal }: CommandContext): {
  onLost?: (key: Buffer) => void;
} {
  if (!settings.isOn('skipLost')) return {};
  return { onLost: (key) => terminal.note(`lost, and left out: ${escapedLine(key.toString())}\n`) };
}

export function adviseOnLost(error: unknown): never {
  if (!isThemisError(error, 'THEMIS_BLOB_LOST')) throw error;
  const message = `${error.message} With --skip-lost, such values are named and left out.`;
  throw new ThemisError(error.code, message, error);
}
