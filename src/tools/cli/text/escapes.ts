/**
 * Escapes characters that would control a terminal: control codes, line separators and bidi marks.
 * Keys, ids, paths and messages come from stores and from other machines.
 */
import { escapedCharacter as escaped, steeringCharacters } from '../../../runtime/base/index.ts';
import { styleSequences } from './style.ts';

const inText = new RegExp(`(?![\\n\\t])${steeringCharacters}`, 'gu');
const stylesOrSteering = new RegExp(
  `(${styleSequences.map((one) => one.replace('[', '\\[')).join('|')})|${inText.source}`,
  'gu',
);

/** Keeps line feeds and tabs. */
export function escapedText(text: string): string {
  return text.replace(inText, escaped);
}

/** Also keeps the colours of `Style`. */
export function escapedStyledText(text: string): string {
  return text.replace(stylesOrSteering, (found, style?: string) => style ?? escaped(found));
}
