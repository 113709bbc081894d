/**
 * Stores the operations of unanswered writes as encoded commands in shared buffers. They are
 * decoded only when a write is repeated; separate objects would cost each write more.
 */

import { readCommand, writeCommand } from '../../protocols/transaction/index.js';
import { assert } from '../../runtime/base/index.js';
import type { WriteOperation } from '../../store/contract/index.js';

/** A piece is freed with the last write in it. */
const pieceBytes = 64 * 1024;

export interface KeptCommand {
  readonly piece: Uint8Array;
  readonly offset: number;
}

export class KeptOperations {
  #piece = new Uint8Array(0);
  #used = 0;

  /** Copies operations whose command takes `bytes`. */
  keep(operations: readonly WriteOperation[], bytes: number): KeptCommand {
    if (this.#used + bytes > this.#piece.length) {
      this.#piece = new Uint8Array(Math.max(bytes, pieceBytes));
      this.#used = 0;
    }
    const [piece, offset] = [this.#piece, this.#used];
    const end = writeCommand(piece, offset, operations);
    assert(end === offset + bytes, 'a command fills exactly its room');
    this.#used += bytes;
    return { piece, offset };
  }
}

/** Keys and values are views. */
export function operationsOf({ piece, offset }: KeptCommand): WriteOperation[] {
  return readCommand(piece, offset);
}
