/**
 * The file `revoked`: serial numbers of certificates, one a line, in hexadecimal as openssl prints
 * them. Two CAs may use the same serial number, so a line may be a SHA-256 fingerprint instead. A
 * SHA-1 thumbprint is matched too, because it cannot be distinguished from a serial number. A line
 * may also stand for the key of a CA (`keyEntryOf`). Text behind `#` is a comment.
 *
 * A company's list has hundreds of thousands of lines, so it is parsed in slices, one a tick.
 */
import { createHash, type X509Certificate } from 'node:crypto';
import { decodeFileSlices, MiB, type ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { Timers } from '../../runtime/io/index.ts';
import { EntrySet, EntrySetBuilder } from './entry-set.ts';
import { invalidFile, unreadableFile } from './pem-file.ts';

export interface RevokedFile {
  readonly path: string;
  /** Null if there is no file. */
  readonly bytes: Uint8Array | null;
}

export const revokedTooLong =
  `is longer than ${limits.revokedFileBytesMax / MiB} MiB, which is the limit; ` +
  'remove the lines of certificates that have expired, or that other CAs issued';

const entryPattern = /^(?:[0-9a-f]{1,40}|[0-9a-f]{64})$/;
const serialDigitsMax = 40;
const fingerprintDigits = 64;
const crlStart = '-----BEGIN X509 CRL-----';

export class RevokedList {
  readonly #timers: Pick<Timers, 'defer'>;
  /** Null until there was a file. */
  #bytes: Uint8Array | null = null;
  #newest = new EntrySet();
  /** The entries of the previous update, which still count: see `update`. */
  #previous = this.#newest;
  #malformed: ThemisError | null = null;
  #gone: ThemisError | null = null;

  constructor(timers: Pick<Timers, 'defer'>) {
    this.#timers = timers;
  }

  /** Why the last update was not applied completely; null if it was. */
  get failure(): ThemisError | null {
    return this.#gone ?? this.#malformed;
  }

  /**
   * The first of `links` that is revoked. A CA is revoked with its key, so it also counts if the
   * list names another certificate of that key, among `links` or `known`.
   */
  firstIn(
    links: readonly X509Certificate[],
    known: readonly X509Certificate[],
  ): X509Certificate | undefined {
    if (this.#newest.isEmpty && this.#previous.isEmpty) return undefined;
    const listed = [...new Set([...links, ...known])].filter((one) => this.#has(one));
    const keys = new Set(listed.filter(({ ca }) => ca).map(keyEntryOf));
    return links.find((link) => listed.includes(link) || (link.ca && keys.has(keyEntryOf(link))));
  }

  #has(certificate: X509Certificate): boolean {
    const { serialNumber, fingerprint, fingerprint256, ca } = certificate;
    const key = ca ? [keyEntryOf(certificate)] : [];
    const entries = [serialNumber, fingerprint, fingerprint256, ...key].map(normalForm);
    return entries.some((entry) => this.#newest.has(entry) || this.#previous.has(entry));
  }

  /**
   * Updates the list from the file; true if it may have changed. An entry stays until two
   * consecutive updates lack it, since the file may be read while it is written. A missing or
   * malformed file removes no entry, and its well-formed lines count. Calls must not overlap.
   * Throws THEMIS_CERTIFICATE_INVALID, and changes nothing, if the file is no text.
   */
  async update({ path, bytes }: RevokedFile): Promise<boolean> {
    if (bytes === null) {
      const advice = 'restore it, empty if no certificate is revoked';
      if (this.#bytes !== null) this.#gone = invalidFile({ path }, `is gone; ${advice}`);
      return false;
    }
    const [oldest, previous] = [this.#previous, this.#newest];
    if (this.#bytes === null || Buffer.compare(bytes, this.#bytes) !== 0) {
      const { entries, failure } = await this.#parse(path, bytes);
      this.#newest = entries;
      this.#malformed = failure;
      this.#bytes = bytes;
    }
    this.#gone = null;
    this.#previous = previous;
    const isNews = (set: EntrySet): boolean => set !== previous && !set.isEmpty;
    return isNews(oldest) || isNews(this.#newest);
  }

  /** A malformed line is a failure: a typo must not leave a certificate valid unnoticed. */
  async #parse(path: string, bytes: Uint8Array) {
    const nextTick = () => new Promise<void>((resolve) => this.#timers.defer(resolve));
    const builder = new EntrySetBuilder();
    let failure: ThemisError | null = null;
    let number = 0;
    for (const lines of lineSlices(path, bytes)) {
      if (number > 0) await nextTick();
      for (const line of lines) {
        number += 1;
        const entry = revocationIn(line);
        if (entry !== null) builder.add(entry);
        else if (line.includes(crlStart)) failure = crlFailure(path);
        else if (failure === null && withoutComment(line) !== '') {
          const why = 'is no serial number in hexadecimal; correct the line';
          failure = invalidFile({ path: `${path}:${number}` }, why);
        }
      }
    }
    const entries = await builder.build(failure === null ? null : this.#newest, nextTick);
    return { entries, failure };
  }
}

/** The SHA-256 hash of the public key, cut to the length of a serial number. */
export function keyEntryOf({ publicKey }: X509Certificate): string {
  const key = publicKey.export({ type: 'spki', format: 'der' });
  return createHash('sha256').update(key).digest('hex').slice(0, serialDigitsMax);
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

/** The lines of the file, a bounded number of bytes at a time. */
function* lineSlices(path: string, bytes: Uint8Array): Generator<string[]> {
  let lines = [''];
  try {
    for (const text of decodeFileSlices(bytes, limits.revokedSliceBytes)) {
      const begun = lines.pop() ?? '';
      if (lines.length > 0) yield lines;
      lines = text.split('\n');
      lines[0] = begun + lines[0];
    }
  } catch (error) {
    throw unreadableFile(path, error);
  }
  yield lines;
}

function crlFailure(path: string): ThemisError {
  const how = 'SECURITY.md has a recipe with openssl storeutl';
  return invalidFile({ path }, `is a CRL; write its serial numbers there (${how})`);
}
