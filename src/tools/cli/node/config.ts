/** themis config: every setting of a node, and where its value comes from. */
import { withoutSecrets } from '../../../runtime/base/index.ts';
import { validateOptions } from '../../../runtime/config/index.ts';
import type { Answer, CliContext } from '../common/command.ts';
import { dirFlag } from '../common/global-flags.ts';
import { renderTable } from '../text/table.ts';
import { nodeFlags } from './flags.ts';

export async function run({ settings }: CliContext): Promise<Answer> {
  const slo = settings.text('slo');
  // Other flags were checked as they were parsed.
  if (slo) validateOptions('.', { slo });
  const flags = [dirFlag, ...nodeFlags];
  const found = flags.map((flag) => {
    const { key, defaultText = null } = flag;
    const given = settings.value(key) ?? defaultText;
    const value = typeof given === 'string' ? withoutSecrets(given) : given;
    return { key, value, from: settings.place(key) };
  });
  const rows = found.map(({ key, value, from }) => [key, String(value ?? '-'), from ?? 'default']);
  const columns = ['Setting', 'Value', 'From'];
  return {
    value: Object.fromEntries(found.map(({ key, ...setting }) => [key, setting])),
    text: renderTable(columns, rows),
  };
}
