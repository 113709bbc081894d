/**
 * A record as recovery and the reader deliver it. One object is reused for a whole scan: it and its
 * memory are valid only during the callback.
 */
import { recordHeaderBytes, recordWords } from './record.ts';
import type { SegmentWindow } from './segment-window.ts';

export class LogRecord {
  kind = 0;
  stream = 0;
  index = 0;
  ballot = 0;
  /** Memory that holds the payload, at payloadStart, payloadLength bytes long. */
  bytes: Uint8Array;
  payloadStart = 0;
  payloadLength = 0;
  /** Log position of its batch, where a reader can start. */
  batchPosition = 0;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }

  get payload(): Uint8Array {
    return this.bytes.subarray(this.payloadStart, this.payloadStart + this.payloadLength);
  }
}

/** Points `record` at the record that starts at `start` of the window. */
export function fillRecord(record: LogRecord, window: SegmentWindow, start: number): void {
  const { words } = window;
  const first = start >>> 2;
  record.payloadLength = words[first + recordWords.length] as number;
  record.kind = (words[first + recordWords.kind] as number) & 0xffff;
  record.stream = words[first + recordWords.stream] as number;
  record.index = longAt(words, first + recordWords.index);
  record.ballot = longAt(words, first + recordWords.ballot);
  record.payloadStart = start + recordHeaderBytes;
}

function longAt(words: Uint32Array, word: number): number {
  return (words[word] as number) + (words[word + 1] as number) * 0x1_0000_0000;
}
