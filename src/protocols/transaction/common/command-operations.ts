/** The operations of a write, and their encoding in a command. */
import {
  blobOf,
  commandHeaderBytes,
  commandOperations,
  expiryBytes,
  nextOperation,
  operationBytes,
  operationExpiry,
  operationHeaderBytes,
  operationKeyBytes,
  operationKind,
  operationKinds,
  operationValue,
  writeCommandHeader,
  writeExpiringOperation,
  writeOperation,
} from '../../../storage/state/index.ts';

export type CommandOperation =
  /** For a blob, `value` is the manifest of its fragments. */
  | {
      readonly type: 'put' | 'blob';
      readonly key: Uint8Array;
      readonly value: Uint8Array;
      /** When the value expires, in milliseconds since 1970. Default: never. */
      readonly expiresMs?: number | undefined;
    }
  | {
      readonly type: 'del';
      readonly key: Uint8Array;
      /**
       * Set when expired values are swept: deletes the key only if it has exactly this expiry time.
       * A batch has it on all operations or on none.
       */
      readonly expiresMs?: number | undefined;
    };

const kinds = {
  put: operationKinds.put,
  blob: operationKinds.blob,
  del: operationKinds.delete,
} as const;

/** Bytes that an operation takes in a command. */
export function commandOperationBytes(operation: CommandOperation): number {
  const timeBytes = operation.expiresMs === undefined ? 0 : expiryBytes;
  const valueBytes = operation.type === 'del' ? 0 : operation.value.length;
  return operationBytes(operation.key.length, timeBytes + valueBytes);
}

/** Encodes one operation at `offset`; returns the offset of the next operation. */
export function writeCommandOperation(
  memory: Uint8Array,
  offset: number,
  operation: CommandOperation,
): number {
  const { type, key, expiresMs } = operation;
  const value = type === 'del' ? null : operation.value;
  return expiresMs === undefined
    ? writeOperation(memory, offset, kinds[type], key, value)
    : writeExpiringOperation(memory, offset, kinds[type], key, value, expiresMs);
}

/** Encodes a command at `offset`; returns the offset of its end. */
export function writeCommand(
  memory: Uint8Array,
  offset: number,
  operations: readonly CommandOperation[],
): number {
  let at = writeCommandHeader(memory, offset, operations.length);
  for (const operation of operations) at = writeCommandOperation(memory, at, operation);
  return at;
}

/** Decodes a command. The returned keys and values are views into `memory`. */
export function readCommand(memory: Uint8Array, offset: number): CommandOperation[] {
  const operations: CommandOperation[] = [];
  let at = offset + commandHeaderBytes;
  for (let left = commandOperations(memory, offset); left > 0; left--) {
    const kind = operationKind(memory, at);
    const keyAt = at + operationHeaderBytes;
    const key = memory.subarray(keyAt, keyAt + operationKeyBytes(memory, at));
    const expiresMs = operationExpiry(memory, at) || undefined;
    if (kind === operationKinds.delete || kind === operationKinds.expire) {
      operations.push({ type: 'del', key, expiresMs });
    } else {
      const type = kind === operationKinds.blob ? 'blob' : 'put';
      operations.push({ type, key, value: operationValue(memory, at), expiresMs });
    }
    at = nextOperation(memory, at);
  }
  return operations;
}

/**
 * The operations of a command, left as bytes. A new leader may keep those of 100,000 records, and
 * a view of each key and value would cost the garbage collector more than their later decoding.
 */
export class EncodedOperations {
  /** The number of operations. */
  readonly length: number;
  readonly #memory: ArrayBufferLike;
  readonly #offset: number;
  readonly #bytes: number;

  /** The bytes of `command` must not change afterwards. */
  constructor(command: Uint8Array) {
    this.length = commandOperations(command, 0);
    this.#memory = command.buffer;
    this.#offset = command.byteOffset;
    this.#bytes = command.length;
  }

  decode(): CommandOperation[] {
    return readCommand(new Uint8Array(this.#memory, this.#offset, this.#bytes), 0);
  }
}

/** The names (key-span.ts) of the keys that a command writes. */
export function writtenNames(command: Buffer): string[] {
  const names = new Array<string>(commandOperations(command, 0));
  let at = commandHeaderBytes;
  for (let index = 0; index < names.length; index++) {
    const keyAt = at + operationHeaderBytes;
    names[index] = command.toString('latin1', keyAt, keyAt + operationKeyBytes(command, at));
    at = nextOperation(command, at);
  }
  return names;
}

/** The numbers of the large values that a command writes. */
export function blobsOfCommand(memory: Uint8Array, offset: number): number[] {
  const blobs: number[] = [];
  let at = offset + commandHeaderBytes;
  for (let left = commandOperations(memory, offset); left > 0; left--) {
    const isBlob = operationKind(memory, at) === operationKinds.blob;
    if (isBlob) blobs.push(blobOf(operationValue(memory, at)));
    at = nextOperation(memory, at);
  }
  return blobs;
}

/** The length of the command that has these operations. */
export function commandBytesOf(operations: readonly CommandOperation[]): number {
  let bytes = commandHeaderBytes;
  for (const operation of operations) bytes += commandOperationBytes(operation);
  return bytes;
}
