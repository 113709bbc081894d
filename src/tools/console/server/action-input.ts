/** Validates the action in the body of a request. */
import { isAbsolute } from 'node:path';
import { usageError } from '../../../runtime/base/index.js';
import type { ConsoleAction } from '../model.js';

type JsonFields = Readonly<Record<string, unknown>>;

/** Throws THEMIS_USAGE. */
export function actionOf(body: JsonFields): ConsoleAction {
  const { kind } = body;
  const number = (name: string): number => {
    const value = body[name];
    if (typeof value === 'number' && Number.isSafeInteger(value) && value > 0) return value;
    throw usageError(`"${name}" must be a whole number from 1 on.`);
  };
  switch (kind) {
    case 'drain':
    case 'leave':
    case 'stay':
    case 'fence':
      return { kind, node: number('node') };
    case 'move':
      return { kind, shard: number('shard'), from: number('from'), to: number('to') };
    case 'split':
      return { kind, shard: number('shard') };
    case 'repair':
    case 'scrub':
      return { kind };
    case 'resolve':
    case 'resume':
      return { kind, id: textIn(body, 'id') };
    case 'backup': {
      const folder = textIn(body, 'folder');
      if (isAbsolute(folder) && !folder.includes('\0')) return { kind, folder };
      throw usageError('Give the folder as a path that begins with /.');
    }
    default:
      throw usageError(`There is no action ${JSON.stringify(kind)}.`);
  }
}

/** Throws THEMIS_USAGE. */
export function textIn(body: JsonFields, name: string): string {
  const value = body[name];
  if (typeof value === 'string' && value !== '') return value;
  throw usageError(`"${name}" must be a string that is not empty.`);
}
