/** What the folder says of this node and its cluster: changes take turns, and hold when durable. */
import { must, SerialQueue } from '../base/index.js';
import type { NodeMembership } from '../metadata/index.js';

export class MembershipRecord {
  readonly #write: (membership: NodeMembership) => Promise<void>;
  #current: NodeMembership | null;
  readonly #updates = new SerialQueue();
  /** Called when it has changed. */
  changed: () => void = () => undefined;

  constructor(
    current: NodeMembership | null,
    write: (membership: NodeMembership) => Promise<void>,
  ) {
    this.#current = current;
    this.#write = write;
  }

  get current(): NodeMembership | null {
    return this.#current;
  }

  /** The same where the node belongs to a cluster. */
  get membership(): NodeMembership {
    return must(this.#current, 'the node belongs to a cluster');
  }

  /** Resolves when no write is under way. */
  settled(): Promise<void> {
    return this.#updates.take(async () => undefined);
  }

  /** Writes what `next` makes of the newest version, if that is another one. */
  update(next: (current: NodeMembership | null) => NodeMembership | null): Promise<void> {
    return this.#updates.take(async () => {
      const membership = next(this.#current);
      if (membership === null || membership === this.#current) return;
      await this.#write(membership);
      this.#current = membership;
      this.changed();
    });
  }
}
