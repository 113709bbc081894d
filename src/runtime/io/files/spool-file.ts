/** Bytes that wait in a temporary file. It has no name, so a killed process leaves nothing. */
import { type FileHandle, mkdtemp, open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { SystemError } from '../system-error.ts';
import { removeFolder } from './folder-copy.ts';

export class SpoolFile {
  readonly #handle: FileHandle;
  #bytes = 0;

  private constructor(handle: FileHandle) {
    this.#handle = handle;
  }

  /** On the drive of `store`, in its folder `lock`; without one, in the system's temporary folder. */
  static async create(store?: string): Promise<SpoolFile> {
    const folder = await mkdtemp(`${store === undefined ? tmpdir() : `${store}/lock`}/themis-`);
    return new SpoolFile(await open(`${folder}/spool`, 'w+').finally(() => removeFolder(folder)));
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** After a failure, append no more; the earlier bytes can still be read. */
  async append(data: string | Uint8Array): Promise<void> {
    await this.#handle.appendFile(data);
    this.#bytes += Buffer.byteLength(data);
  }

  async *read(): AsyncGenerator<Uint8Array> {
    if (this.#bytes === 0) return;
    yield* this.#handle.createReadStream({ start: 0, end: this.#bytes - 1, autoClose: false });
  }

  async readAt(position: number, length: number): Promise<Uint8Array> {
    const target = Buffer.allocUnsafeSlow(length);
    const { bytesRead } = await this.#handle.read(target, 0, length, position);
    if (bytesRead < length) throw new SystemError('EIO', 'read', 'spool');
    return target;
  }

  close(): Promise<void> {
    return this.#handle.close();
  }
}
