/** themis slo: the objectives on the terminal, or as a report in two files. */

import { join } from 'node:path';
import { coded, makeWithParents } from '../../../runtime/io/index.ts';
import { type SloReport, sloOf } from '../../../runtime/slo/index.ts';
import { type Answer, absolute, type CliContext } from '../common/command.ts';
import { exitCodes } from '../common/exit-codes.ts';
import { writeText } from '../object/target-file.ts';
import { withObserved } from './observed.ts';
import { reportSeconds } from './report-windows.ts';
import { sloText } from './slo-text.ts';

export async function run(context: CliContext): Promise<Answer> {
  const { settings } = context;
  const windowSeconds = reportSeconds[settings.text('report') ?? ''];
  const report = await withObserved(
    context,
    (nodes) => sloOf(nodes, { windowSeconds }),
    (store) => store.slo({ windowSeconds }),
  );
  const folder = settings.text('out');
  if (folder === null) {
    const code = report.alert_count === 0 ? exitCodes.ok : exitCodes.unhealthy;
    return { value: report, text: sloText(report), exitCode: code };
  }
  const files = write(context, absolute(context, folder), report);
  return { value: { files }, text: files.join('\n') };
}

/** Returns the paths. The time in their names is in UTC. */
function write(context: CliContext, folder: string, report: SloReport): string[] {
  const { fileSystem } = context.environment;
  const time = new Date(report.timestamp).toISOString().slice(0, 19).replace(/[-:]/g, '');
  const path = join(folder, `slo_report_${time.replace('T', '_')}`);
  const contents = [
    [`${path}.txt`, sloText(report)],
    [`${path}.json`, JSON.stringify(report, null, 2)],
  ] as const;
  coded(`Writing the report to ${folder}`, () => {
    makeWithParents(fileSystem, folder);
    for (const [file, text] of contents) writeText(fileSystem, file, `${text}\n`);
  });
  return contents.map(([file]) => file);
}
