/** The source of `backup` and `export`, and the handling of its lost large values and ranges. */

import { escapedLine, isThemisError, ThemisError } from '../../../runtime/base/index.ts';
import { lostRangesOf } from '../../../storage/state/index.ts';
import {
  type BackupOptions,
  type LostKeyRange,
  lostRangeText,
} from '../../../store/backup/index.ts';
import { decisionAt, inspectFolder } from '../../../store/core/index.ts';
import type { CliContext } from '../common/command.ts';
import { endpointsOf, storeFolder } from '../common/with-store.ts';

/** The folder of `--dir` if it belongs to a node, with a warning to the user; otherwise null. */
export function stoppedNodeOf(context: CliContext): string | null {
  if (endpointsOf(context) !== null) return null;
  const folder = storeFolder(context);
  const found = inspectFolder(context.environment.fileSystem, folder);
  if (decisionAt('recover', found) === 'refuse') return null;
  const lacks = 'it may lack the last writes, and parts of their transactions';
  context.terminal.note(`note: ${folder} is one node of a cluster; ${lacks}\n`);
  return folder;
}

/** With `--skip-lost`, a listener that names each value and range that is left out. */
export function lostListener({ settings, terminal }: CliContext): Pick<BackupOptions, 'onLost'> {
  if (!settings.isOn('skipLost')) return {};
  const onLost = (key: Buffer, range?: LostKeyRange): void => {
    const keys = range && `keys ${lostRangeText({ from: range.gte, to: range.lt ?? null })}`;
    terminal.note(`lost, and left out: ${keys ?? escapedLine(key.toString())}\n`);
  };
  return { onLost };
}

export function adviseOnLost(error: unknown): never {
  const isRange = lostRangesOf(error).length > 0;
  if (!isThemisError(error) || !(isRange || error.code === 'THEMIS_BLOB_LOST')) throw error;
  const advice = `With --skip-lost, such ${isRange ? 'ranges' : 'values'} are named and left out.`;
  throw new ThemisError(error.code, `${error.message} ${advice}`, error);
}
