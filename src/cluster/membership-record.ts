/** The node's stored membership. Updates run one at a time and take effect when durable. */
import { must, SerialQueue } from '../base/index.js';
import type { NodeMembership } from '../metadata/index.js';
import { atNewestAddresses } from './known-nodes.js';

export class MembershipRecord {
  readonly #write: (membership: NodeMembership) => Promise<void>;
  #current: NodeMembership | null;
  readonly #updates = new SerialQueue();
  /** Called after each change. */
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

  /** The current membership; the node must belong to a cluster. */
  get membership(): NodeMembership {
    return must(this.#current, 'the node belongs to a cluster');
  }

  /** Resolves when no write is under way. */
  settled(): Promise<void> {
    return this.#updates.take(async () => undefined);
  }

  /** Applies `next` to the newest version, and writes the result if it differs. */
  update(next: (current: NodeMembership | null) => NodeMembership | null): Promise<void> {
    return this.#updates.take(async () => {
      const changed = next(this.#current);
      if (changed === null || changed === this.#current) return;
      const membership = atNewestAddresses(changed);
      await this.#write(membership);
      this.#current = membership;
      this.changed();
    });
  }
}
