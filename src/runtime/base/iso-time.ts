/** Times as people write them on a command line. */
const isoTime =
  /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d(?::\d\d(?:[.,]\d{1,9})?)?)(Z|[+-]\d\d(?::?\d\d)?)?$/i;

/** Parses an ISO time, as UTC if it has no zone. Null for other strings and impossible dates. */
export function isoTimeOf(text: string): { ms: number; hasZone: boolean } | null {
  const [, day = '', time = '', zone] = isoTime.exec(text) ?? [];
  const offset = zone
    ?.toUpperCase()
    .replace(/^([+-]\d\d):?(\d\d)?$/, (_, h, m) => `${h}:${m ?? '00'}`);
  const ms = Date.parse(`${day}T${time.replace(',', '.')}${offset ?? 'Z'}`);
  // Date.parse moves the 30th of February into March.
  const isTime = !Number.isNaN(ms) && new Date(day).toISOString().startsWith(day);
  return isTime ? { ms, hasZone: zone !== undefined } : null;
}
