/** The spellings of null in dumps. Each may also be a string, so only `--null` makes it null. */
const nullWords = ['NULL', 'null', '\\N', 'NA', 'N/A', 'n/a', '#N/A', 'None'];

export function isNullWord(value: unknown): value is string {
  return nullWords.includes(value as string);
}

/** `given` are the words that `--null` has already. */
export function nullAdvice(word: string, given?: readonly string[] | null): string {
  if (given) return `if that means null, use --null '${[...given, word]}'`;
  return `if that means null, add --null '${word}'`;
}
