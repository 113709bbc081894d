/** Bytes that wait in a temporary file. It has no name, so a killed process leaves nothing. */
import { type FileHandle, open } from 'node:fs/promises';
import { makeScratchFolder, removeFolder } from './folder-copy.ts';

export class SpoolFile {
  readonly #handle: FileHandle;
  #bytes = 0;

  private constructor(handle: FileHandle) {
    this.#handle = handle;
  }

  /** `store` as in `makeScratchFolder`. */
  static async create(store: string): Promise<SpoolFile> {
    const folder = await makeScratchFolder(store);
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

  close(): Promise<void> {
    return this.#handle.close();
  }
}
