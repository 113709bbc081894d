/** The bundle adds this handler to each `import()` of the sources (plugins.mjs). */
import { codeOf, ThemisError } from '../src/runtime/base/index.ts';

const unreachable = ['MODULE_NOT_FOUND', 'ENOENT', 'EACCES'];

/** The direct cause has no code: an ENOENT or EACCES there would blame the files of the store. */
export function throwNotLoaded(cause) {
  if (!unreachable.includes(codeOf(cause))) throw cause;
  const message =
    `Themis could not load a part of its code (${cause.message.split('\n')[0]}). ` +
    "Check that the package's files are readable. If the package was replaced, restart the program.";
  throw new ThemisError('THEMIS_TASK_FAILED', message, { cause });
}
