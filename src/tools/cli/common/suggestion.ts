/** "Did you mean": the suffix of a message about an unknown word. */
import { nearestWord } from '../../../runtime/config/index.ts';

/** ` (did you mean "limit"?)`, or nothing when no known word is near. */
export function didYouMean(typed: string, known: readonly string[]): string {
  const word = nearestWord(typed, known);
  return word === null ? '' : ` (did you mean "${word}"?)`;
}
