// page.mjs
/** Reads one page. `next` is the cursor of the following page, and undefined on the last. */
export async function page(level, { cursor, limit = 20, reverse = false, ...scope }) {
  const range = { reverse, limit: limit + 1 }; // the extra entry shows that a page follows
  if ('prefix' in scope) range.prefix = scope.prefix; // Themis refuses an undefined prefix
  if (cursor) range[reverse ? 'lt' : 'gt'] = keyAt(level, cursor);
  const entries = await level.iterator(range).all();
  const items = entries.slice(0, limit).map(([, value]) => value);
  if (entries.length <= limit) return { items, next: undefined };
  const [lastKey] = entries[limit - 1];
  return { items, next: Buffer.from(level.keyEncoding().encode(lastKey)).toString('base64url') };
}

function keyAt(level, cursor) {
  try {
    return level.keyEncoding().decode(Buffer.from(cursor, 'base64url'));
  } catch (cause) {
    throw Object.assign(new Error('the cursor is invalid', { cause }), { status: 400 });
  }
}
