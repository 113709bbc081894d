/** Decodes text files from editors and shells, which may add a byte-order mark or write UTF-16. */
import { ThemisError } from './errors.ts';

/** UTF-8, or UTF-16 with its mark as PowerShell writes it. Throws THEMIS_USAGE for other bytes. */
export function decodeFileText(bytes: Uint8Array): string {
  return [...decodeFileSlices(bytes, Number.POSITIVE_INFINITY)].join('');
}

/** As `decodeFileText`, `sliceBytes` at a time. */
export function* decodeFileSlices(bytes: Uint8Array, sliceBytes: number): Generator<string> {
  const [first, second] = bytes;
  const isLittle = first === 0xff && second === 0xfe;
  const isBig = first === 0xfe && second === 0xff;
  const encoding = isLittle ? 'utf-16le' : isBig ? 'utf-16be' : 'utf-8';
  try {
    const decoder = new TextDecoder(encoding, { fatal: true });
    for (let start = 0; start < bytes.length; start += sliceBytes) {
      const end = start + sliceBytes;
      yield decoder.decode(bytes.subarray(start, end), { stream: end < bytes.length });
    }
  } catch (error) {
    throw new ThemisError('THEMIS_USAGE', `it is not ${encoding} text; save it as UTF-8`, error);
  }
}
