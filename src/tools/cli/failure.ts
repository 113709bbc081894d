/** How an error that ends a command is shown: one line, or one JSON object. */
import { codeOf, messageOf, withoutSecrets } from '../../runtime/base/index.ts';
import type { ExitCode } from './common/exit-codes.ts';

/** `themis: <code>: <message>`, on one line whatever the message holds. */
export function failureLine(error: unknown): string {
  const code = codeOf(error);
  const message = withoutSecrets(explained(error))
    .trim()
    .replace(/\s*\n\s*/g, ' ');
  // Messages of the system begin with their code.
  const isNamed = code === undefined || message.startsWith(`${code}: `);
  return isNamed ? `themis: ${message}\n` : `themis: ${code}: ${message}\n`;
}

/** Appends the cause to errors that only wrap another one. */
function explained(error: unknown): string {
  const message = messageOf(error);
  const cause = error instanceof Error ? error.cause : undefined;
  if (!(cause instanceof Error) || message.includes(cause.message)) return message;
  return `${message.replace(/\.$/, '')}: ${cause.message}`;
}

export function failureJson(error: unknown, exitCode: ExitCode): string {
  const code = codeOf(error) ?? null;
  const message = withoutSecrets(explained(error));
  return `${JSON.stringify({ error: { code, message, exitCode } })}\n`;
}

/** The stack and those of its causes, for `--debug`. */
export function failureStack(error: unknown): string {
  const lines: string[] = [];
  let current: unknown = error;
  for (let depth = 0; depth < 8 && current instanceof Error; depth++) {
    lines.push(`${depth === 0 ? '' : 'caused by '}${current.stack ?? String(current)}`);
    current = current.cause;
  }
  return `${withoutSecrets(lines.join('\n'))}\n`;
}
