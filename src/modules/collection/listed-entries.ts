/**
 * Decides which entries within its bounds a query of an index lists.
 *
 * A record with an array has an entry for each element, and is listed at the first of them in the
 * query's direction. That depends only on the record and the bounds, so pages need no shared state.
 */
import { tuplesFrom } from '../../api/level/index.ts';
import type { StoredDefinition } from './definition.ts';
import { fieldValues } from './field-paths.ts';
import { mayHaveArray } from './field-types.ts';
import type { CollectionLayout, Fields, IndexShape } from './layout.ts';
import { type GivenBounds, isWithin, lower, type Sorting, type StoredSpan } from './ranges.ts';

/** The entries of all pages of a query. */
export interface EntrySelection extends StoredSpan {
  readonly reverse: boolean;
  /** The number of fields in `prefix`. */
  readonly fixed: number;
  /** Parts of the span that the query leaves out. */
  readonly holes: readonly StoredSpan[];
}

export type EntryTest = (key: Buffer, pointer: Buffer, record: Fields) => boolean;

/** `span` has the keys within the valid `bounds`. */
export function selectionOf(
  sorting: Sorting,
  bounds: GivenBounds,
  span: StoredSpan,
  reverse = false,
): EntrySelection {
  const fixed = bounds.prefix?.length ?? 0;
  const holes: StoredSpan[] = [];
  let { lt } = span;
  for (const head of sorting.keepsEmpty ? comparedHeads(bounds, fixed) : []) {
    const [first, after] = tuplesFrom([...head, null], sorting.prefix, 'last');
    // Nothing sorts after an empty field, so a hole usually just ends the span.
    const endsSpan = tuplesFrom(head, sorting.prefix)[1].compare(lt) >= 0;
    if (endsSpan) lt = lower(lt, first);
    else holes.push({ gte: first, lt: after });
  }
  return { gte: span.gte, lt, reverse, fixed, holes };
}

/**
 * The first fields of entries whose next field must not be empty. As in SQL, an empty field is not
 * above a lower bound. Only a program of 0.6.0 writes entries whose first field is empty.
 */
function comparedHeads({ gt, gte }: GivenBounds, fixed: number): (readonly unknown[])[] {
  const heads: (readonly unknown[])[] = fixed === 0 ? [[]] : [];
  for (const low of [gt, gte]) {
    for (let at = Math.max(1, fixed); low !== undefined && at < low.length; at++)
      heads.push(low.slice(0, at));
  }
  return heads;
}

/** Null if the query lists every entry of its span. `definition` is no older than the entries. */
export function entryTest(
  layout: CollectionLayout,
  index: IndexShape,
  definition: StoredDefinition,
  selection: EntrySelection,
): EntryTest | null {
  const { fixed, holes, reverse } = selection;
  const arrays = index.fields.filter((field, at) => at >= fixed && mayHaveArray(definition, field));
  if (arrays.length === 0 && holes.length === 0) return null;
  const isSelected = (key: Buffer) =>
    isWithin(key, selection) && !holes.some((hole) => isWithin(key, hole));
  const earlier = reverse ? 1 : -1;
  return (key, pointer, record) => {
    if (!isSelected(key)) return false;
    if (arrays.every((field) => fieldValues(record, field).length < 2)) return true;
    const keys = layout.entryKeys(index, layout.keyAt(pointer), record);
    return !keys.some((one) => one.compare(key) === earlier && isSelected(one));
  };
}
