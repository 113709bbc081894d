/** The schema of `typed`. A collection recognizes it, and spares its records the copy for a check. */
import type { StandardSchema } from './types.ts';

export const uncheckedSchema: StandardSchema<unknown> = {
  '~standard': { validate: (value) => ({ value }) },
};
