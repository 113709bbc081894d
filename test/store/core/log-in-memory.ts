/** A log that a test commits and makes room in. */

import type { ReplicatedLog } from '../../../src/protocols/consensus/index.ts';
import { bufferOf, type ThemisError } from '../../../src/runtime/base/index.ts';
import {
  commandHeaderBytes,
  commandOperations,
  nextOperation,
  operationHeaderBytes,
  operationKeyBytes,
  operationKind,
  operationKinds,
} from '../../../src/storage/state/index.ts';
import { operationValueBytes } from '../../../src/storage/state/records/command.ts';

export const memoryBytes = 1 << 20;

/** A log whose room is what the test says; commands stay where they were written. */
export class LogInMemory implements ReplicatedLog {
  readonly memory = new Uint8Array(memoryBytes);
  /** Offset and bytes of each command, from index 1. */
  readonly commands: (readonly [number, number])[] = [];
  readonly ballot = 1;
  committedIndex = 0;
  room = memoryBytes;
  refuseWith: ThemisError | null = null;
  #end = 0;

  get proposedIndex(): number {
    return this.commands.length;
  }

  reserve(bytes: number): number {
    if (this.refuseWith !== null) throw this.refuseWith;
    return bytes <= this.room ? this.#end : -1;
  }

  propose(bytes: number): number {
    this.commands.push([this.#end, bytes]);
    this.room -= bytes;
    this.#end += (bytes + 7) & ~7;
    return this.commands.length;
  }

  release(): void {
    throw new RangeError('the committer frees nothing');
  }

  /** Operations of a command as text: `put k=v`, `del k`. */
  textOf(index: number): string[] {
    const [offset] = this.commands[index - 1] ?? [-1];
    const count = commandOperations(this.memory, offset);
    let at = offset + commandHeaderBytes;
    return Array.from({ length: count }, () => {
      const start = at + operationHeaderBytes;
      const middle = start + operationKeyBytes(this.memory, at);
      const end = middle + operationValueBytes(this.memory, at);
      const isPut = operationKind(this.memory, at) === operationKinds.put;
      const text = (from: number, to: number) => bufferOf(this.memory.subarray(from, to));
      const key = text(start, middle).toString();
      at = nextOperation(this.memory, at);
      return isPut ? `put ${key}=${text(middle, end)}` : `del ${key}`;
    });
  }
}
