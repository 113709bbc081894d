/** themis doctor: findings about the machine and, with --dir, about a store. */

import { type Answer, absolute, type CliContext } from '../common/command.ts';
import { exitCodes } from '../common/exit-codes.ts';
import { kindOfFolder, throwIfAborted } from '../common/with-store.ts';
import { escapedText } from '../text/escapes.ts';
import type { Style } from '../text/style.ts';
import { pad, textWidth, wrap } from '../text/text-width.ts';
import { examineDisk } from './disk.ts';
import { type Finding, type Verdict, worst } from './finding.ts';
import { examineFolder } from './folder-checks.ts';
import { examineMachine } from './machine.ts';

export async function run(context: CliContext): Promise<Answer> {
  const { settings, environment, terminal } = context;
  const given = settings.text('dir');
  const folder = given === null ? null : absolute(context, given);
  const findings: Finding[] = [...examineMachine(context)];
  const exists = folder !== null && kindOfFolder(environment.fileSystem, folder) === 'directory';
  findings.push(...(await examineDisk(context, exists ? folder : environment.workingFolder)));
  throwIfAborted(context.signal);
  if (folder !== null) findings.push(...(await examineFolder(context, folder)));
  const verdict = worst(findings);
  const text = report(findings, terminal.style, terminal.columns);
  const exitCode = verdict === 'FAIL' ? exitCodes.unhealthy : exitCodes.ok;
  return { value: { verdict, folder, findings }, text, exitCode };
}

const verdictWidth = 4;
const adviceWidthMin = 40;

/** One line a finding, with its advice indented below. The last line has the totals. */
export function report(findings: readonly Finding[], style: Style, columns: number): string {
  const paints = { OK: style.good, WARN: style.warn, FAIL: style.bad };
  const topicWidth = findings.reduce((most, { topic }) => Math.max(most, textWidth(topic)), 0);
  const indent = ' '.repeat(verdictWidth + topicWidth + 4);
  const width = Math.max(adviceWidthMin, Math.min(columns, 100) - indent.length);
  const lines = findings.flatMap(({ topic, verdict, text, advice }) => {
    const mark = paints[verdict](pad(verdict, verdictWidth, 'left'));
    const [first = '', ...rest] = wrap(escapedText(text), width);
    const more = [...rest, ...wrap(advice === '' ? '' : `-> ${advice}`, width)];
    return [
      `${mark}  ${pad(topic, topicWidth, 'left')}  ${first}`,
      ...more.map((one) => indent + one),
    ];
  });
  const count = (verdict: Verdict): number =>
    findings.filter((finding) => finding.verdict === verdict).length;
  const total = `${count('OK')} OK, ${count('WARN')} WARN, ${count('FAIL')} FAIL`;
  return `${lines.join('\n')}\n\n${paints[worst(findings)](total)}\n`;
}
