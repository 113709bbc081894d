/**
 * Stores the operations of unanswered writes as encoded commands in shared buffers. They are
 * decoded only when a write is repeated; separate objects would cost each write more.
 */

import { readCommand, writeCommand } from '../../protocols/transaction/index.js';
import { assert } from '../../runtime/base/index.js';
import type { WriteOperation } from '../../store/contract/index.js';

/** Size of a shared buffer. It is collected when its last write is answered. */
const pieceBytes = 64 * 1024;

export interface KeptCommand {
  readonly piece: Uint8Array;
  readonly offset: number;
}

/** Invariant: the bytes of a stored command are never overwritten. */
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

/** The keys and values are views of the shared buffer. */
export function operationsOf({ piece, offset }: KeptCommand): WriteOperation[] {
  return readCommand(piece, offset);
}
