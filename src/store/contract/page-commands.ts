/** The commands of a page, packed into one array to save an object for each. */
import { lowerBound } from '../../runtime/base/index.js';

export interface PageCommand {
  readonly version: number;
  /** Where it ends in the memory of the page. */
  readonly end: number;
}

export class PageCommands implements Iterable<PageCommand> {
  /** Version and end of each command. Versions rise. */
  readonly packed: Float64Array;

  constructor(packed: Float64Array) {
    this.packed = packed;
  }

  static of(commands: readonly PageCommand[]): PageCommands {
    const packed = new Float64Array(2 * commands.length);
    let at = 0;
    for (const { version, end } of commands) {
      packed[at++] = version;
      packed[at++] = end;
    }
    return new PageCommands(packed);
  }

  get length(): number {
    return this.packed.length >> 1;
  }

  versionAt(index: number): number {
    return this.packed[2 * index] as number;
  }

  /** Offset of a command; for `length`, the end of the last one. */
  startAt(index: number): number {
    return index === 0 ? 0 : (this.packed[2 * index - 1] as number) | 0;
  }

  /** How many have this version or an earlier one. */
  countUpTo(version: number): number {
    return lowerBound(0, this.length, (at) => this.versionAt(at) <= version);
  }

  *[Symbol.iterator](): Iterator<PageCommand> {
    for (let at = 0; at < this.length; at++) {
      yield { version: this.versionAt(at), end: this.startAt(at + 1) };
    }
  }
}
