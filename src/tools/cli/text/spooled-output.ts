/**
 * The output of a command that keeps writers out of a folder. Its reader may be waiting for such a
 * writer, as in `themis scan | xargs themis delete`. So once the reader stalls, the rest goes to a
 * file, and is sent after the store is closed. Without room for that, writes wait for the reader.
 */
import { harmless, MiB, ThemisError } from '../../../runtime/base/index.ts';
import { SpoolFile, type Timing, within } from '../../../runtime/io/index.ts';

const stallMs = 500;
const spoolBytesMax = 1024 * MiB;

export interface SpoolOptions extends Pick<Timing, 'timers'> {
  readonly folder: string;
  readonly signal: AbortSignal;
}

type Send = (data: string | Uint8Array) => Promise<void>;

export class SpooledOutput {
  readonly #send: Send;
  readonly #options: SpoolOptions;
  #sending: Promise<void> = Promise.resolve();
  #file: SpoolFile | undefined;

  constructor(send: Send, options: SpoolOptions) {
    this.#send = send;
    this.#options = options;
  }

  /** One call at a time. */
  async write(data: string | Uint8Array): Promise<void> {
    if (this.#file !== undefined) {
      if (await isAppended(this.#file, data)) return;
      await this.flush();
    }
    this.#sending = this.#send(data);
    const hasStalled = await within(this.#options.timers, stallMs, this.#sending, () => true);
    if (!hasStalled) return;
    const file = await SpoolFile.create()
      .catch(() => SpoolFile.create(this.#options.folder))
      .catch(harmless('the write waits'));
    if (file) this.#file = file;
    else await this.#sending;
  }

  async flush(): Promise<void> {
    const file = this.#file;
    if (file === undefined) return;
    this.#file = undefined;
    try {
      await this.#sending;
      for await (const chunk of file.read()) {
        if (this.#options.signal.aborted) throw new ThemisError('THEMIS_ABORTED', 'interrupted');
        await this.#send(chunk);
      }
    } finally {
      await file.close();
    }
  }
}

async function isAppended(file: SpoolFile, data: string | Uint8Array): Promise<boolean> {
  if (file.bytes >= spoolBytesMax) return false;
  return (await file.append(data).then(() => true, harmless('the write waits'))) ?? false;
}
