/** Tests that cannot run on every machine. The runner names each skipped test with its need. */
import { test } from 'uvu';

export type Register = (title: string, run: () => Promise<void> | void) => void;

/** Returns `test` if the need is met. counts.ts reads the line of a skipped test. */
export function testIf(isMet: boolean, need: string): Register {
  return (title, run) => {
    test(title, isMet ? run : () => console.log(`skip: ${title}: needs ${need}`));
  };
}
