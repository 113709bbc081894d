/**
 * The file `revoked`: serial numbers of certificates, one a line, in hexadecimal as openssl prints
 * them. Two CAs may use the same serial number, so a line may be a SHA-256 fingerprint instead.
 * Text behind `#` is a comment.
 */
import type { X509Certificate } from 'node:crypto';
import type { ThemisError } from '../base/index.js';
import { invalidFile } from './pem-file.js';

const entryPattern = /^(?:[0-9a-f]{1,40}|[0-9a-f]{64})$/;
const fingerprintDigits = 64;

export class RevokedList {
  /** Null until there was a file. */
  #text: string | null = null;
  #newest: ReadonlySet<string> = new Set();
  #entries: ReadonlySet<string> = new Set();
  #failure: ThemisError | null = null;

  /** Why the last update was not taken whole; null if it was. */
  get failure(): ThemisError | null {
    return this.#failure;
  }

  has({ serialNumber, fingerprint256 }: X509Certificate): boolean {
    if (this.#entries.size === 0) return false;
    return [serialNumber, fingerprint256].some((text) => this.#entries.has(normalForm(text)));
  }

  /**
   * Updates the list from the file's text; true if it changed. An entry stays until two consecutive
   * updates lack it, since the file may be read while it is written. A missing or malformed file
   * removes no entry, and its well-formed lines count.
   */
  update(path: string, text: string | null): boolean {
    const before = this.#entries;
    const previous = this.#newest;
    if (text === null) {
      const advice = 'restore it, empty if no certificate is revoked';
      if (this.#text !== null) this.#failure = invalidFile({ path }, `is gone; ${advice}`);
      return false;
    }
    if (text !== this.#text || this.#failure !== null) {
      const { entries, failure } = parse(path, text);
      this.#newest = failure === null ? entries : new Set([...previous, ...entries]);
      this.#failure = failure;
    }
    this.#text = text;
    this.#entries = previous === this.#newest ? previous : new Set([...previous, ...this.#newest]);
    return (
      before.size !== this.#entries.size || ![...before].every((one) => this.#entries.has(one))
    );
  }
}

/** `openssl x509` prints these before a serial number and a fingerprint. */
const opensslLabel = /^(?:serial|sha256 fingerprint)=/i;

/** The entry of a line in one form for all spellings; null if the line has none. */
export function revocationIn(line: string): string | null {
  const entry = normalForm(withoutComment(line).replace(opensslLabel, ''));
  return entryPattern.test(entry) ? entry : null;
}

function withoutComment(line: string): string {
  return line.replace(/#.*/, '').trim();
}

/** `0A:FF`, `0x0aff` and `AFF` are the same serial number. */
function normalForm(text: string): string {
  const digits = text.toLowerCase().replace(/^0x/, '').replaceAll(':', '');
  return digits.length === fingerprintDigits ? digits : digits.replace(/^0+(?=.)/, '');
}

/** A line that is no entry is a failure: a typo must not leave a certificate valid unnoticed. */
function parse(path: string, text: string) {
  const entries = new Set<string>();
  let failure: ThemisError | null = null;
  if (text.includes('-----BEGIN X509 CRL-----')) {
    const convert = "openssl storeutl -crls -noout -text FILE | sed -n 's/.*Serial Number: //p'";
    failure = invalidFile({ path }, `is a CRL; write its serial numbers there (${convert})`);
  }
  for (const [index, line] of text.split('\n').entries()) {
    const entry = revocationIn(line);
    if (entry !== null) entries.add(entry);
    else if (withoutComment(line) !== '') {
      const why = 'is no serial number in hexadecimal; correct the line';
      failure ??= invalidFile({ path: `${path}:${index + 1}` }, why);
    }
  }
  return { entries, failure };
}
