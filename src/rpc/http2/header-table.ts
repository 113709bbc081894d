/** Headers that HPACK refers to by number (RFC 7541, 2.3): fixed ones, then the newest of a connection. */
import { ThemisError } from '../../base/index.js';

export type Header = readonly [name: string, value: string];

/** Appendix A. */
const fixed: readonly Header[] = [
  [':authority', ''],
  [':method', 'GET'],
  [':method', 'POST'],
  [':path', '/'],
  [':path', '/index.html'],
  [':scheme', 'http'],
  [':scheme', 'https'],
  [':status', '200'],
  [':status', '204'],
  [':status', '206'],
  [':status', '304'],
  [':status', '400'],
  [':status', '404'],
  [':status', '500'],
  ['accept-charset', ''],
  ['accept-encoding', 'gzip, deflate'],
  ['accept-language', ''],
  ['accept-ranges', ''],
  ['accept', ''],
  ['access-control-allow-origin', ''],
  ['age', ''],
  ['allow', ''],
  ['authorization', ''],
  ['cache-control', ''],
  ['content-disposition', ''],
  ['content-encoding', ''],
  ['content-language', ''],
  ['content-length', ''],
  ['content-location', ''],
  ['content-range', ''],
  ['content-type', ''],
  ['cookie', ''],
  ['date', ''],
  ['etag', ''],
  ['expect', ''],
  ['expires', ''],
  ['from', ''],
  ['host', ''],
  ['if-match', ''],
  ['if-modified-since', ''],
  ['if-none-match', ''],
  ['if-range', ''],
  ['if-unmodified-since', ''],
  ['last-modified', ''],
  ['link', ''],
  ['location', ''],
  ['max-forwards', ''],
  ['proxy-authenticate', ''],
  ['proxy-authorization', ''],
  ['range', ''],
  ['referer', ''],
  ['refresh', ''],
  ['retry-after', ''],
  ['server', ''],
  ['set-cookie', ''],
  ['strict-transport-security', ''],
  ['transfer-encoding', ''],
  ['user-agent', ''],
  ['vary', ''],
  ['via', ''],
  ['www-authenticate', ''],
];

/** Overhead of a table entry on top of its text. */
const entryBytes = 32;

export class HeaderTable {
  readonly #bytesMax: number;
  #limit: number;
  /** Newest last. */
  #entries: Header[] = [];
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
    this.#limit = bytesMax;
  }

  at(index: number): Header {
    const found =
      index <= fixed.length
        ? fixed[index - 1]
        : this.#entries[this.#entries.length - (index - fixed.length)];
    if (found !== undefined) return found;
    throw new ThemisError('THEMIS_MESSAGE_INVALID', `There is no header ${index} to refer to.`);
  }

  add(header: Header): void {
    this.#entries.push(header);
    this.#bytes += bytesOf(header);
    this.#shrink();
  }

  resize(limit: number): void {
    if (limit > this.#bytesMax) {
      throw new ThemisError('THEMIS_MESSAGE_INVALID', 'The table of headers cannot be that large.');
    }
    this.#limit = limit;
    this.#shrink();
  }

  #shrink(): void {
    let dropped = 0;
    while (this.#bytes > this.#limit) this.#bytes -= bytesOf(this.#entries[dropped++] as Header);
    if (dropped > 0) this.#entries = this.#entries.slice(dropped);
  }
}

export function bytesOf([name, value]: Header): number {
  return name.length + value.length + entryBytes;
}

export function headerOf(headers: readonly Header[], name: string): string | undefined {
  for (const header of headers) if (header[0] === name) return header[1];
  return undefined;
}
