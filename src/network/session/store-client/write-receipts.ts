/**
 * Finds out which writes of a shared handle took effect before their owner ended.
 *
 * Each write also deletes a *receipt*: a key that never exists, and has the handle's random name
 * and the number of the call. The log then shows the outcome, and the state has no trace of it.
 *
 *   | writeReceiptsStart | name, 8 bytes | number, 6 bytes, big-endian |
 */
import { bufferOf, must, smallBytes } from '../../../runtime/base/index.ts';
import type { RandomStream } from '../../../runtime/io/index.ts';
import { writeReceiptsStart } from '../../../storage/state/index.ts';
import { commitsOf, type FeedPosition } from '../../../store/watch/index.ts';
import type { RemoteReads } from '../client/remote-reads.ts';

const nameBytes = 8;
const numberBytes = 6;

export class WriteReceipts {
  readonly #prefix: Uint8Array;

  constructor(random: RandomStream) {
    const name = new Uint8Array(nameBytes);
    random.fill(name);
    this.#prefix = Buffer.concat([writeReceiptsStart, name]);
  }

  /** The operation that ends the write with this number. */
  of(number: number): { readonly type: 'del'; readonly key: Uint8Array } {
    const key = smallBytes(this.#prefix.length + numberBytes);
    key.set(this.#prefix);
    for (let at = key.length - 1, left = number; left > 0; at--, left = Math.floor(left / 256)) {
      key[at] = left % 256;
    }
    return { type: 'del', key };
  }

  /** The log index of each write after a version, by its number. Throws THEMIS_REVISION_COMPACTED. */
  async loggedAfter(version: number, owner: RemoteReads): Promise<Map<number, number>> {
    const range = { gte: this.of(0).key, lte: this.of(256 ** numberBytes - 1).key };
    const feed = await owner.changes(range);
    const indexes = new Map<number, number>();
    let position: FeedPosition = { after: version, position: null };
    while (position.after < feed.version) {
      const page = await feed.read(position, range);
      for (const { version: index, changes } of commitsOf(page)) {
        const { key } = must(changes.at(-1), 'a receipt ends its command');
        indexes.set(bufferOf(key).readUIntBE(this.#prefix.length, numberBytes), index);
      }
      position = { after: page.upTo, position: page.position };
    }
    return indexes;
  }
}
