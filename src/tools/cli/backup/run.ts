/** themis backup <folder>, and the progress of every copy. */

import { backUpStoppedNode } from '../../../api/database/index.ts';
import { countText, plural } from '../../../runtime/base/index.ts';
import {
  type BackupOptions,
  type BackupReport,
  type ReplayListener,
  refuseUrl,
} from '../../../store/backup/index.ts';
import { type Answer, absolute, type CliContext } from '../common/command.ts';
import { readStore } from '../common/with-store.ts';
import { durationText } from '../text/units-text.ts';
import { startCopyDisplay } from './copy-display.ts';
import { adviseOnLost, lostListener, stoppedNodeOf } from './copy-source.ts';

export async function backup(context: CliContext): Promise<Answer> {
  const [backup = ''] = context.words;
  refuseUrl(backup);
  const folder = absolute(context, backup);
  const node = stoppedNodeOf(context);
  if (node !== null) {
    return copied(context, 'Backup', (options) => backUpStoppedNode(node, folder, options));
  }
  return copied(context, 'Backup', (options) => {
    return readStore(context, (store) => store.backup(folder, options));
  });
}

/** Shows progress while `work` runs, and returns its report with the whole duration. */
export async function copied(
  context: CliContext,
  verb: string,
  work: (options: BackupOptions, onReplay: ReplayListener) => Promise<BackupReport>,
): Promise<Answer> {
  const { terminal, environment, settings, signal } = context;
  const display = startCopyDisplay(terminal, environment, verb);
  const bytesPerSecond = settings.number('bytesPerSecond');
  try {
    const options = { signal, onProgress: display.update, ...lostListener(context) };
    const paced = bytesPerSecond === null ? options : { ...options, bytesPerSecond };
    const done = await work(paced, display.replayed);
    const report = { ...done, durationMs: display.elapsedMs() };
    return { value: report, isLine: true, text: sentence(context, report) };
  } catch (error) {
    return adviseOnLost(error);
  } finally {
    display.end();
  }
}

function sentence({ terminal }: CliContext, report: BackupReport & { expired?: number }): string {
  const { folder, entries, written, deleted, expired = 0, durationMs } = report;
  const gone = deleted === 0 ? '' : `, ${countText(deleted)} deleted`;
  const lapsed = expired === 0 ? '' : `, ${countText(expired)} of them expired`;
  const what = `${plural(entries, 'entry', 'entries')}${lapsed} (${countText(written)} written${gone})`;
  return `${terminal.style.good('complete')} ${folder}: ${what} in ${durationText(durationMs)}`;
}
