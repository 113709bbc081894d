/** Decides whether a number of JavaScript has the value that a text states. */

/** A measure must come back with the digits that it has. A whole number must be exact. */
export function keepsDigits(text: string): boolean {
  const number = Number(text);
  if (!Number.isFinite(number)) return false;
  // Databases write 1e23 with its zeros.
  if (isWhole(text) && Math.abs(number) < 1e21) return BigInt(text) === BigInt(number);
  const digits = significantDigits(text);
  // The shortest digits that identify a number are not always the nearest.
  if (isShortest(text)) return true;
  if (isWhole(text)) return BigInt(text) === BigInt(number);
  // SQLite writes 20 digits of a number, and cuts off the rest.
  const all = significantDigits(number.toPrecision(100));
  if (digits.length > 17 && all.startsWith(digits)) return true;
  const rounded = number.toPrecision(Math.min(Math.max(digits.length, 1), 100));
  return significantDigits(rounded) === digits;
}

export function isWhole(text: string): boolean {
  return /^[+-]?\d+$/.test(text);
}

/** Whether JavaScript writes the number with these digits, apart from zeros and an exponent. */
export function isShortest(text: string): boolean {
  return significantDigits(String(Number(text))) === significantDigits(text);
}

function significantDigits(text: string): string {
  return /[1-9](?:\d*[1-9])?/.exec(text.replace(/e.*|\./gi, ''))?.[0] ?? '';
}
