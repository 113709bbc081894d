/** Resolves the paths given on a command line. */
import { isAbsolute, join } from 'node:path';
import { refuseSecretAsPath } from '../../../runtime/base/index.js';
import type { CommandContext } from './command.js';

/** Resolves a path relative to the command's working directory. */
export function absolute(context: CommandContext, path: string): string {
  refuseSecretAsPath(path);
  return isAbsolute(path) ? path : join(context.environment.workingFolder, path);
}
