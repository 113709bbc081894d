/** Characters that control a terminal: control codes, line separators and bidirectional marks. */
export const steeringCharacters = '[\\p{Control}\\p{Bidi_Control}\\u2028\\u2029]';

const inLine = new RegExp(steeringCharacters, 'gu');

/** For a part of one line, such as a cell: line feeds and tabs are escaped, too. */
export function escapedLine(text: string): string {
  return text.replace(inLine, escapedCharacter);
}

/** Characters that JSON allows unescaped become `\uNNNN`, so JSON output keeps its meaning. */
export function escapedCharacter(character: string): string {
  const code = character.charCodeAt(0);
  const hex = code.toString(16);
  return code < 0x20 ? `\\x${hex.padStart(2, '0')}` : `\\u${hex.padStart(4, '0')}`;
}
