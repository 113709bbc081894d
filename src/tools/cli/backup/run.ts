/** themis backup <folder>, and the progress of every copy. */
import { backUpStoppedNode } from '../../../api/database/index.js';
import {
  type BackupOptions,
  type BackupProgress,
  type BackupReport,
  refuseUrl,
} from '../../../store/backup/index.js';
import { refuseSeveralClusters } from '../cluster/read.js';
import { absolute } from '../common/absolute.js';
import type { Answer, CommandContext } from '../common/command.js';
import { readStore } from '../common/with-store.js';
import { startProgress } from '../text/progress.js';
import { bytesText, countText, durationText, plural } from '../text/units-text.js';
import { adviseOnLost, lostListener, stoppedNodeOf } from './copy-source.js';

export async function backup(context: CommandContext): Promise<Answer> {
  const [backup = ''] = context.words;
  refuseUrl(backup);
  const folder = absolute(context, backup);
  const node = stoppedNodeOf(context);
  if (node !== null) {
    return copied(context, 'Backup', (options) => backUpStoppedNode(node, folder, options));
  }
  await refuseSeveralClusters(context);
  return readStore(context, (store) => {
    return copied(context, 'Backup', (options) => store.backup(folder, options));
  });
}

const phases = { check: 'Checking', copy: 'Copying', verify: 'Verifying' } as const;

/** Shows progress while `work` runs, and returns its report. */
export async function copied(
  context: CommandContext,
  verb: string,
  work: (options: BackupOptions) => Promise<BackupReport>,
): Promise<Answer> {
  const { terminal, environment, settings, signal } = context;
  const progress = startProgress(terminal, environment.clock, verb);
  const bytesPerSecond = settings.number('bytesPerSecond');
  const onProgress = ({ phase, entries, bytes, written }: BackupProgress): void => {
    const ratio = phase === 'verify' && written > 0 ? 1 : 0;
    const words = () => `${phases[phase]}: ${countText(entries)} entries, ${bytesText(bytes)}`;
    progress.update(ratio, words);
  };
  try {
    const options = { signal, onProgress, ...lostListener(context) };
    const report = await work(bytesPerSecond === null ? options : { ...options, bytesPerSecond });
    return { value: report, isLine: true, text: sentence(context, report) };
  } catch (error) {
    return adviseOnLost(error);
  } finally {
    progress.clear();
  }
}

function sentence(
  { terminal }: CommandContext,
  report: BackupReport & { expired?: number },
): string {
  const { folder, entries, written, deleted, expired = 0, durationMs } = report;
  const gone = deleted === 0 ? '' : `, ${countText(deleted)} deleted`;
  const lapsed = expired === 0 ? '' : `, ${countText(expired)} of them expired`;
  const what = `${plural(entries, 'entry', 'entries')}${lapsed} (${countText(written)} written${gone})`;
  return `${terminal.style.good('complete')} ${folder}: ${what} in ${durationText(durationMs)}`;
}
