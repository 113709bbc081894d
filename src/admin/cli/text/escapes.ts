/**
 * Makes characters visible that would steer a terminal: controls, line separators and the marks
 * that reorder text. Keys, ids, paths and messages come from stores and from other machines.
 *
 * Characters that JSON allows unescaped become `\uNNNN`, so JSON output keeps its meaning.
 */
import { styleSequences } from './style.js';

const steering = '[\\p{Control}\\p{Bidi_Control}\\u2028\\u2029]';
const inLine = new RegExp(steering, 'gu');
const inText = new RegExp(`(?![\\n\\t])${steering}`, 'gu');
const stylesOrSteering = new RegExp(
  `(${styleSequences.map((one) => one.replace('[', '\\[')).join('|')})|${inText.source}`,
  'gu',
);

/** For a part of one line, such as a cell: line feeds and tabs are escaped, too. */
export function escapedLine(text: string): string {
  return text.replace(inLine, escaped);
}

/** Keeps line feeds and tabs. */
export function escapedText(text: string): string {
  return text.replace(inText, escaped);
}

/** Also keeps the colours of `Style`. */
export function escapedStyledText(text: string): string {
  return text.replace(stylesOrSteering, (found, style?: string) => style ?? escaped(found));
}

function escaped(character: string): string {
  const code = character.charCodeAt(0);
  const hex = code.toString(16);
  return code < 0x20 ? `\\x${hex.padStart(2, '0')}` : `\\u${hex.padStart(4, '0')}`;
}
