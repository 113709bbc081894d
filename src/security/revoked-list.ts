/**
 * The file `revoked`: serial numbers of certificates, one a line, in hexadecimal as openssl prints
 * them. Text behind `#` is a comment.
 */
import { ThemisError } from '../base/index.js';

const serialPattern = /^[0-9a-f]{1,40}$/;

export class RevokedList {
  /** Null until there was a file. */
  #text: string | null = null;
  #newest: ReadonlySet<string> = new Set();
  #serials: ReadonlySet<string> = new Set();

  has(serial: string): boolean {
    return this.#serials.has(normalSerial(serial));
  }

  /**
   * Updates the list from the file's text; true if it changed. A serial number stays revoked until
   * two consecutive updates lack it, since the file may be read while it is written. Throws
   * THEMIS_CERTIFICATE_INVALID and keeps the list if the file is missing or malformed.
   */
  update(path: string, text: string | null): boolean {
    if (text === null) {
      if (this.#text === null) return false;
      throw invalid(`${path} is gone; restore it, empty if no certificate is revoked`);
    }
    const before = this.#serials;
    const previous = this.#newest;
    if (text !== this.#text) this.#newest = parse(path, text);
    this.#text = text;
    this.#serials = previous === this.#newest ? previous : new Set([...previous, ...this.#newest]);
    return (
      before.size !== this.#serials.size || ![...before].every((one) => this.#serials.has(one))
    );
  }
}

/** One form for all ways to write a serial number: `0A:FF`, `0x0aff`, `AFF`. */
function normalSerial(text: string): string {
  return text
    .toLowerCase()
    .replace(/^0x/, '')
    .replaceAll(':', '')
    .replace(/^0+(?=.)/, '');
}

/** Refuses a line that is not a serial number: a typo must not leave a certificate valid. */
function parse(path: string, text: string): ReadonlySet<string> {
  if (text.includes('-----BEGIN X509 CRL-----')) {
    const convert = "openssl crl -in FILE -noout -text | sed -n 's/.*Serial Number: //p'";
    throw invalid(`${path} is a CRL; write its serial numbers there (${convert})`);
  }
  const serials = new Set<string>();
  for (const [index, line] of text.split('\n').entries()) {
    const serial = normalSerial(line.replace(/#.*/, '').trim());
    if (serial === '') continue;
    if (!serialPattern.test(serial)) {
      throw invalid(`${path}:${index + 1} is no serial number in hexadecimal; correct the line`);
    }
    serials.add(serial);
  }
  return serials;
}

function invalid(why: string): ThemisError {
  return new ThemisError('THEMIS_CERTIFICATE_INVALID', `${why}.`);
}
