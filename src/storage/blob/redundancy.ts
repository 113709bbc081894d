/**
 * Redundancy modes of a store or a key prefix. Each is a code of `data` + `parity` fragments, any
 * `data` of which restore the value: NONE is 1 + 0, MIRROR of n copies 1 + (n - 1), PARITY k + m.
 */
import { ThemisError } from '../../runtime/base/index.ts';
import { limits, type RedundancyOption } from '../../runtime/config/index.ts';

/** Fragments of a stripe. */
export interface Code {
  /** At least 1; any `data` fragments restore the stripe. */
  readonly data: number;
  /** At least 0. */
  readonly parity: number;
}

export interface DurableCode extends Code {
  /**
   * From 0 to `parity`. A write is acknowledged only when data + `spare` fragments are durable, so
   * even a degraded write survives the loss of `spare` fragments.
   */
  readonly spare: number;
}

/** Keys that begin with `prefix` have a redundancy of their own. */
export interface RedundancyRule {
  readonly prefix: Uint8Array;
  readonly redundancy: RedundancyOption;
}

/** The options have checked its numbers. */
export function codeOfRedundancy(redundancy: RedundancyOption): Code {
  switch (redundancy.mode) {
    case 'NONE':
      return { data: 1, parity: 0 };
    case 'MIRROR':
      return { data: 1, parity: redundancy.copies - 1 };
    case 'PARITY':
      return { data: redundancy.data, parity: redundancy.parity };
  }
}

/** `spare` is half of the parity, rounded up. */
export function durableCode(code: Code): DurableCode {
  return { ...code, spare: Math.ceil(code.parity / 2) };
}

/** Finds the code of a key: that of the longest prefix, otherwise the store's. */
export class RedundancyRules {
  readonly #default: DurableCode;
  /** Longest prefix first. */
  readonly #rules: readonly { readonly prefix: Uint8Array; readonly code: DurableCode }[];

  /** Throws THEMIS_CONFIG_INVALID. */
  constructor(all: RedundancyOption, rules: readonly RedundancyRule[] = []) {
    if (rules.length > limits.redundancyRulesMax) {
      throw invalid(`${rules.length} prefixes, at most ${limits.redundancyRulesMax}`);
    }
    this.#default = durableCode(codeOfRedundancy(all));
    this.#rules = rules
      .map(({ prefix, redundancy }) => {
        return { prefix: prefix.slice(), code: durableCode(codeOfRedundancy(redundancy)) };
      })
      .sort((a, b) => b.prefix.length - a.prefix.length);
    const names = new Set(this.#rules.map(({ prefix }) => Buffer.from(prefix).toString('hex')));
    if (names.size < rules.length) throw invalid('a prefix is given twice');
  }

  /** Fragments of the widest code, and so the number of devices needed. */
  get width(): number {
    const codes = [this.#default, ...this.#rules.map(({ code }) => code)];
    return Math.max(...codes.map(({ data, parity }) => data + parity));
  }

  codeOf(key: Uint8Array): DurableCode {
    const rule = this.#rules.find(({ prefix }) => startsWith(key, prefix));
    return rule?.code ?? this.#default;
  }
}

function startsWith(key: Uint8Array, prefix: Uint8Array): boolean {
  if (key.length < prefix.length) return false;
  for (let i = 0; i < prefix.length; i++) if (key[i] !== prefix[i]) return false;
  return true;
}

function invalid(why: string): ThemisError {
  return new ThemisError('THEMIS_CONFIG_INVALID', `The redundancy cannot be: ${why}.`);
}
