/** Copies of the newest committed commands, so that a watch that keeps up reads no file. */
import { MiB } from '../../runtime/base/index.js';
import type { ChangePageBuilder } from '../contract/index.js';

interface CommandRun {
  readonly firstVersion: number;
  readonly commands: readonly Uint8Array[];
  readonly bytes: number;
}

/** Bytes that are kept, unless the newest run alone has more. */
export const recentBytesMax = 4 * MiB;
/** Memory of a command beside its bytes. */
const viewBytes = 96;

export class RecentCommands {
  #runs: CommandRun[] = [];
  #bytes = 0;
  #after: number;

  constructor(after: number) {
    this.#after = after;
  }

  /** All commands after this version are here. */
  get after(): number {
    return this.#after;
  }

  /** Copies the next commands into one piece of memory; returns the bytes that they take. */
  add(firstVersion: number, views: readonly Uint8Array[]): number {
    const memory = Buffer.concat(views);
    let at = 0;
    const commands = views.map(({ length }) => {
      at += length;
      return memory.subarray(at - length, at);
    });
    const bytes = memory.length + commands.length * viewBytes;
    this.#runs.push({ firstVersion, commands, bytes });
    this.#bytes += bytes;
    if (this.#bytes > recentBytesMax) this.#trim();
    return bytes;
  }

  /** Adds the commands after the end of the page, until it is full. */
  fill(page: ChangePageBuilder): void {
    const from = this.#runs.findLastIndex(({ firstVersion }) => firstVersion <= page.upTo + 1);
    for (const { firstVersion, commands } of this.#runs.slice(Math.max(0, from))) {
      for (let at = page.upTo + 1 - firstVersion; at < commands.length; at++) {
        if (page.isFull) return;
        page.add(firstVersion + at, commands[at] as Uint8Array);
      }
    }
  }

  /** Frees a quarter at a time, so that the list is copied rarely. */
  #trim(): void {
    let dropped = 0;
    for (const { firstVersion, commands, bytes } of this.#runs.slice(0, -1)) {
      if (this.#bytes <= 0.75 * recentBytesMax) break;
      this.#bytes -= bytes;
      this.#after = firstVersion + commands.length - 1;
      dropped++;
    }
    this.#runs = this.#runs.slice(dropped);
  }
}
