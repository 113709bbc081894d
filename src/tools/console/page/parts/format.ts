/** Numbers and times as the page prints them. A dash stands for a value that is not known. */

const unknown = '–';
const threeDigits = new Intl.NumberFormat('en-US', { maximumSignificantDigits: 3 });

/** `0.25`, `12.3`, `12,345`. */
export function amount(value: number | null | undefined): string {
  if (value === null || value === undefined) return unknown;
  if (Math.abs(value) >= 100) return Math.round(value).toLocaleString('en-US');
  return threeDigits.format(Math.round(value * 100) / 100 || 0);
}

/** `512 B`, `1.5 KiB`, `12 GiB`. */
export function byteSize(bytes: number | null | undefined): string {
  if (bytes === null || bytes === undefined) return unknown;
  const power = Math.min(4, Math.floor(Math.log2(Math.max(1, Math.abs(bytes))) / 10));
  return `${amount(bytes / 1024 ** power)} ${['B', 'KiB', 'MiB', 'GiB', 'TiB'][power]}`;
}

/** `0.85 ms`, `3.4 s`, `12 min`, `5.5 h`, `3 d`. */
export function duration(ms: number | null | undefined): string {
  if (ms === null || ms === undefined) return unknown;
  if (ms < 1000) return `${amount(ms)} ms`;
  const tenths = (unitMs: number): string => amount(Math.round((ms / unitMs) * 10) / 10);
  if (ms < 120_000) return `${tenths(1000)} s`;
  if (ms < 7_200_000) return `${Math.round(ms / 60_000)} min`;
  return ms < 172_800_000 ? `${tenths(3_600_000)} h` : `${tenths(86_400_000)} d`;
}

/** Rounds down, so that only a ratio of 1 reads 100 %. */
export function percent(ratio: number | null | undefined, decimals = 0): string {
  if (ratio === null || ratio === undefined) return unknown;
  const scale = 10 ** decimals;
  const value = Math.floor(ratio * 100 * scale + 1e-6) / scale;
  return `${value.toLocaleString('en-US', { maximumFractionDigits: decimals })} %`;
}

export const { timeZone } = new Intl.DateTimeFormat().resolvedOptions();

/** In the browser's time zone; with the date unless it is today. */
export function moment(ms: number | null): string {
  if (ms === null) return 'never';
  // Swedish writes dates and times as ISO 8601 does.
  const [date, time = ''] = new Date(ms).toLocaleString('sv-SE').split(' ');
  return date === new Date().toLocaleDateString('sv-SE') ? time : `${date} ${time}`;
}

export function shardName(group: number | string): string {
  return Number(group) === 0 ? 'Metadata' : `Shard ${group}`;
}
