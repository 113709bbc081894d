/** Lists the sublevels of a database by reading one key of each. */
import type { Themis } from '../../api/database/index.ts';

/** Among the keys that begin with `start`, `pattern` matches a prefix and captures its name. */
export async function sublevelNames<K, V>(
  db: Themis<K, V>,
  start: string,
  pattern: RegExp,
  namesMax = Number.POSITIVE_INFINITY,
): Promise<string[]> {
  const names: string[] = [];
  await using keys = db.keys<Buffer>({ prefix: Buffer.from(start), keyEncoding: 'buffer' });
  for (let key = await keys.next(); key && names.length < namesMax; key = await keys.next()) {
    const [prefix = '', name] = pattern.exec(key.toString('latin1')) ?? [];
    if (name === undefined) continue;
    names.push(name);
    keys.seek(Buffer.from(`${prefix.slice(0, -1)}"`));
  }
  return names;
}
