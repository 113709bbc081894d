/** Stands in for uvu in a test file, and registers only the tests that a planted bug names. */
import { test as anyTest } from 'uvu';

export * from 'uvu';

/** A part of their names, from the query of the import. */
const expected = new URL(import.meta.url).searchParams.get('name') ?? '';

export const test = Object.assign((...[name, run]: Parameters<typeof anyTest>) => {
  if (name.includes(expected)) anyTest(name, run);
}, anyTest);
