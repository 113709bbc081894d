/**
 * A flag of the command line. One declaration gives all three of its names:
 *
 *   key `keysOnly`  ->  --keys-only, THEMIS_KEYS_ONLY, "keysOnly" in the configuration file
 *
 * A key that begins with `no` (`noColor`) is a switch that turns something off.
 */
import { GiB, KiB, MiB, must } from '../../../runtime/base/index.ts';
import { bytesText } from '../text/units-text.ts';

/** Maximum characters of choices that fit the first column of `--help`. */
const choicesShownMax = 32;

interface FlagBase {
  readonly key: string;
  readonly description: string;
  /** A one-letter alias, as in `-o`. */
  readonly letter?: string;
  /** Shown in `--help` where the value itself is left to the engine. */
  readonly defaultText?: string;
  /** The values of a repeated flag are joined by commas. Default: the last one counts. */
  readonly isRepeatable?: boolean;
}

export type Flag =
  | (FlagBase & { readonly kind: 'switch' })
  | (FlagBase & { readonly kind: 'text'; readonly placeholder: string; readonly default?: string })
  /** Comma-separated strings; in a file, also a JSON array. */
  | (FlagBase & { readonly kind: 'list'; readonly placeholder: string })
  | (FlagBase & { readonly kind: 'size'; readonly min: number; readonly max: number })
  | (FlagBase & {
      readonly kind: 'choice';
      readonly choices: readonly string[];
      readonly default?: string;
    })
  | (FlagBase & {
      readonly kind: 'number';
      /** Default: `n`. */
      readonly placeholder?: string;
      readonly min: number;
      readonly max?: number;
      /** Default: true. */
      readonly isWhole?: boolean;
      readonly default?: number;
    });

/** A number of bytes: digits, perhaps with a unit. */
const sizePattern = /^(\d+) ?(KiB|MiB|GiB|TiB|)$/;

export type FlagValue = string | number | boolean;

/** `keysOnly` -> `keys-only`. */
function kebab(key: string): string {
  return key.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
}

/** `--keys-only`. */
export function flagName(flag: Flag): string {
  return `--${kebab(flag.key)}`;
}

/** `THEMIS_KEYS_ONLY`. */
export function environmentName(flag: Flag): string {
  return `THEMIS_${kebab(flag.key).replaceAll('-', '_').toUpperCase()}`;
}

/** The flag as commander wants it: `-o, --output <table|json>`. */
export function flagSyntax(flag: Flag): string {
  const name = flag.letter === undefined ? flagName(flag) : `-${flag.letter}, ${flagName(flag)}`;
  switch (flag.kind) {
    case 'switch':
      return name;
    case 'choice':
      return `${name} <${hasLongChoices(flag.choices) ? flag.key : flag.choices.join('|')}>`;
    case 'size':
      return `${name} <size>`;
    case 'text':
    case 'list':
    case 'number':
      return `${name} <${flag.placeholder ?? 'n'}>`;
  }
}

/** A flag's text in `--help`, with the choices that are too long for the first column. */
export function flagDescription(flag: Flag): string {
  const isLong = flag.kind === 'choice' && hasLongChoices(flag.choices);
  const choices = isLong ? `: ${flag.choices.join(', ')}` : '';
  const fallback = flag.defaultText ?? ('default' in flag ? flag.default : undefined);
  const suffix = fallback === undefined ? '' : ` (default: ${fallback})`;
  return flag.description + choices + suffix;
}

function hasLongChoices(choices: readonly string[]): boolean {
  return choices.join('|').length > choicesShownMax;
}

/**
 * Returns the value in the flag's type, or a description of the expected one. Parses strings, which
 * are all that flags and environment have; refuses values of any other wrong type.
 */
export function parseFlag(
  flag: Flag,
  raw: unknown,
): { readonly value: FlagValue } | { readonly expected: string } {
  switch (flag.kind) {
    case 'switch':
      if (raw === true || raw === 'true' || raw === '1') return { value: true };
      if (raw === false || raw === 'false' || raw === '0' || raw === '') return { value: false };
      return { expected: 'true or false' };
    case 'text':
      return typeof raw === 'string' ? { value: raw } : { expected: 'a text' };
    case 'list': {
      const parts: readonly unknown[] = Array.isArray(raw) ? raw : String(raw).split(',');
      const isOfTexts = typeof raw === 'string' || (Array.isArray(raw) && parts.every(isPart));
      if (!isOfTexts) return { expected: 'strings with commas between them, or a list of strings' };
      return { value: parts.map((part) => String(part).trim()).join(',') };
    }
    case 'size':
      return parseSize(raw, flag.min, flag.max);
    case 'choice': {
      const isKnown = typeof raw === 'string' && flag.choices.includes(raw);
      return isKnown ? { value: raw } : { expected: `one of ${flag.choices.join(', ')}` };
    }
    case 'number': {
      const isText = typeof raw === 'string' && /^\s*-?\d+(\.\d+)?\s*$/.test(raw);
      const number = typeof raw === 'number' ? raw : isText ? Number(raw) : Number.NaN;
      const { min, max = Number.MAX_SAFE_INTEGER, isWhole = true } = flag;
      const fits = number >= min && number <= max;
      if (fits && (!isWhole || Number.isSafeInteger(number))) return { value: number };
      const range = max >= Number.MAX_SAFE_INTEGER ? `from ${min}` : `from ${min} to ${max}`;
      return { expected: `a ${isWhole ? 'whole number' : 'number'} ${range}` };
    }
  }
}

function isPart(value: unknown): boolean {
  return typeof value === 'string' && !value.includes(',');
}

const unitBytes: Readonly<Record<string, number>> = { '': 1, KiB, MiB, GiB, TiB: KiB * GiB };

function parseSize(raw: unknown, min: number, max: number): ReturnType<typeof parseFlag> {
  const [, digits, unit = ''] = sizePattern.exec(String(raw).trim()) ?? [];
  const bytes = Number(digits ?? Number.NaN) * must(unitBytes[unit], 'the pattern knows the units');
  if (typeof raw !== 'boolean' && bytes >= min && bytes <= max) return { value: bytes };
  const example = min > 64 * MiB ? '1GiB' : '64MiB';
  const expected =
    digits === undefined
      ? 'a whole number of bytes, KiB, MiB, GiB or TiB'
      : `a size from ${bytesText(min)} to ${bytesText(max)}`;
  return { expected: `${expected}, such as ${example}` };
}
