/** Measures, cuts and wraps text for a terminal. Colour escapes take no room. */
import { stripVTControlCharacters } from 'node:util';
import { Help } from 'commander';
import stringWidth from 'string-width';

/** Created on first use, like the pattern below. */
let segmenter: Intl.Segmenter | undefined;
/** Compiled on first use: it takes milliseconds, and most commands never need it. */
let emojiOrHidden: RegExp | undefined;

/** Columns taken on a terminal. */
export function textWidth(text: string): number {
  // The bundle loads string-width at its first call, which takes longer than most commands.
  const plain = stripVTControlCharacters(text);
  return /^[ -~]*$/.test(plain) ? plain.length : stringWidth(text);
}

function graphemesOf(text: string): Intl.Segments {
  segmenter ??= new Intl.Segmenter();
  return segmenter.segment(text);
}

/**
 * Maximum characters examined per column. Values may be huge, and the segmenter copies its input at
 * every step.
 */
const charactersMax = 64;

/** The text, or as much of its start as fits with an ellipsis. Colours are lost when it is cut. */
export function fit(text: string, width: number): string {
  const isLong = text.length > charactersMax * (width + 1);
  if (width === Number.POSITIVE_INFINITY || (!isLong && textWidth(text) <= width)) return text;
  if (width < 1) return '';
  const start = stripVTControlCharacters(text).slice(0, charactersMax * (width + 1));
  let cut = '';
  let left = width - 1;
  for (const { segment } of graphemesOf(start)) {
    left -= textWidth(segment);
    if (left < 0) break;
    cut += segment;
  }
  return `${cut}…`;
}

/** The text with spaces up to the width; longer text is left as it is. */
export function pad(text: string, width: number, align: 'left' | 'right' = 'left'): string {
  const spaces = ' '.repeat(Math.max(0, width - textWidth(text)));
  return align === 'left' ? text + spaces : spaces + text;
}

/**
 * Bytes shown to people: text as it is, with control characters, backslashes and whatever is not
 * UTF-8 as `\xNN`, so that output never moves the cursor and two different values never look alike.
 */
export function printable(bytes: Uint8Array): string {
  const text = new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes);
  if (/^[ -[\]-~]*$/.test(text)) return text;
  if (!text.includes('\ufffd') && !text.startsWith('\ufeff')) {
    emojiOrHidden ??= /(\p{RGI_Emoji})|[\p{Control}\p{Format}\u2028\u2029\\]/gv;
    return text.replace(
      emojiOrHidden,
      (found, emoji?: string) => emoji ?? Array.from(Buffer.from(found), escapeByte).join(''),
    );
  }
  return Array.from(bytes, (byte) =>
    byte >= 0x20 && byte < 0x7f && byte !== 0x5c ? String.fromCharCode(byte) : escapeByte(byte),
  ).join('');
}

function escapeByte(byte: number): string {
  return byte === 0x5c ? '\\\\' : `\\x${byte.toString(16).padStart(2, '0')}`;
}

const wrapper = Object.assign(new Help(), { displayWidth: textWidth, minWidthToWrap: 0 });

/** Lines of at most `width` columns, broken at spaces; a longer word stays whole. */
export function wrap(text: string, width: number): string[] {
  const words = text.trim().replace(/\s+/g, ' ');
  return words === '' ? [] : wrapper.boxWrap(words, width).split('\n');
}
