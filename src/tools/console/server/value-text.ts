/** Users' values as bounded text. */
import {
  beginningOf,
  printableText,
  temporalClass,
  toTagged,
} from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { CutList, CutText } from '../model.ts';

/**
 * Controls, and characters that are invisible or reverse their neighbours. Ordinary text keeps its
 * line ends, soft hyphens, joiners, marks of direction, Arabic signs and the tags of emoji flags.
 */
const hidden =
  /(?!\r?\n|[\t\u00ad\u0600-\u0605\u061c\u06dd\u200c-\u200f\u{e0020}-\u{e007f}])[\p{C}\p{Zl}\p{Zp}]/gu;

export function shownValue(
  value: Uint8Array | string,
  bytesMax: number = limits.consoleValueBytes,
): CutText {
  const bytes = typeof value === 'string' ? Buffer.from(value) : value;
  return {
    text: printableText(beginningOf(bytes, bytesMax), hidden),
    isCut: bytes.length > bytesMax,
  };
}

/** The beginning of a value, for a row of a table. */
export function previewOf(value: Uint8Array | string): string {
  const { text, isCut } = shownValue(value, limits.consolePreviewBytes);
  return isCut ? `${text}…` : text;
}

/** A string, a bigint or a time as people write it; any other value as the commands print it. */
export function fieldText(value: unknown, indent = 0): string {
  if (value instanceof Date) return value.toISOString();
  if (typeof value !== 'object' || temporalClass(value) !== undefined) return String(value);
  return JSON.stringify(toTagged(value), null, indent);
}

/** Reads one row more than it returns. */
export async function firstRows<Row>(
  all: Iterable<Row> | AsyncIterable<Row>,
  rowsMax: number = limits.consoleRowsMax,
): Promise<CutList<Row>> {
  const rows: Row[] = [];
  for await (const row of all) {
    if (rows.length === rowsMax) return { rows, hasMore: true };
    rows.push(row);
  }
  return { rows, hasMore: false };
}
