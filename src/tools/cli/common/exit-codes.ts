/**
 * Exit codes of the command line, stable so that scripts can act on them.
 *
 * | code | when                                                        |
 * |------|-------------------------------------------------------------|
 * | 0    | done                                                        |
 * | 1    | failed: the message says what to do                         |
 * | 2    | the command line or the configuration cannot be understood  |
 * | 3    | unhealthy, or stored data is damaged                        |
 * | 4    | the key is not there                                        |
 * | 130  | interrupted by Ctrl-C                                       |
 */
import { codeOf, errorCodes, isErrorCode } from '../../../runtime/base/index.ts';

export const exitCodes = {
  ok: 0,
  failure: 1,
  usage: 2,
  unhealthy: 3,
  notFound: 4,
  interrupted: 130,
} as const;

export type ExitCode = (typeof exitCodes)[keyof typeof exitCodes];

/** The meaning of each code, in the words of `--help`. */
export const exitCodeMeanings: Readonly<Record<ExitCode, string>> = {
  0: 'done',
  1: 'failed; the message says why and what to do',
  2: 'the command line or the configuration cannot be understood',
  3: 'unhealthy, or stored data is damaged',
  4: 'the key is not there',
  130: 'interrupted (Ctrl-C)',
};

/** The exit code for an error that ended a command. */
export function exitCodeOf(error: unknown): ExitCode {
  const code = codeOf(error);
  if (!isErrorCode(code)) return exitCodes.failure;
  if (code === 'THEMIS_ABORTED') return exitCodes.interrupted;
  const { status } = errorCodes[code];
  if (status === 'NOT_FOUND') return exitCodes.notFound;
  if (status === 'INVALID_ARGUMENT') return exitCodes.usage;
  return status === 'DATA_LOSS' ? exitCodes.unhealthy : exitCodes.failure;
}
