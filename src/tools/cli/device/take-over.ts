/** themis device take-over */
import { pinnedIn } from '../../../runtime/io/index.ts';
import { takeOverFolder } from '../../../store/core/index.ts';
import { type Answer, absolute, type CliContext } from '../common/command.ts';
import { exitCodes } from '../common/exit-codes.ts';
import { storeFolder } from '../common/with-store.ts';

export async function run(context: CliContext): Promise<Answer> {
  const { settings } = context;
  const folder = pinnedIn(storeFolder(context));
  const given = [...settings.list('devices'), ...settings.list('spares')];
  const paths = given.map((path) => pinnedIn(folder, absolute(context, path)));
  const report = await takeOverFolder(folder, paths, settings.text('kernel') ?? undefined);
  const lines = [
    ...report.taken.map((path) => `${path} belongs to ${folder}`),
    ...report.missed.map(({ path, why }) => `${path} was not taken over: ${why}`),
  ];
  const nothing = `${folder} remembers no device outside it; name any with --devices`;
  return {
    value: { folder, ...report },
    text: lines.length === 0 ? nothing : lines.join('\n'),
    exitCode: report.missed.length === 0 ? exitCodes.ok : exitCodes.unhealthy,
  };
}
