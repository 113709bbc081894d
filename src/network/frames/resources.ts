/** A caller's open resources at the answering end, by the numbers that the caller chose. */
import { malformed, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';

export interface Resource {
  /** Releases the resource without waiting. */
  close(): void;
}

type Kind<T> = abstract new (...args: never[]) => T;

/** Invariants: at most `max` are open. Each resource passed to `add` is closed once. */
export class Resources {
  readonly #open = new Map<number, Resource>();
  max: number = limits.openResourcesMax;

  add<T extends Resource>(number: number, resource: T): T {
    const isTaken = this.#open.has(number);
    if (!isTaken && this.#open.size < this.max) {
      this.#open.set(number, resource);
      return resource;
    }
    resource.close();
    if (isTaken) throw new ThemisError('THEMIS_MESSAGE_INVALID', `Number ${number} is in use.`);
    const message = `${this.#open.size} iterators, snapshots and streams are open; close some.`;
    throw new ThemisError('THEMIS_OVERLOADED', message);
  }

  /** Undefined unless a resource of this kind is open under the number. */
  find<T extends Resource>(number: number, kind: Kind<T>): T | undefined {
    const resource = this.#open.get(number);
    return resource instanceof kind ? resource : undefined;
  }

  /** Like `find`, but throws THEMIS_MESSAGE_INVALID in place of undefined. */
  get<T extends Resource>(number: number, kind: Kind<T>): T {
    const resource = this.find(number, kind);
    if (resource !== undefined) return resource;
    throw malformed(`Nothing of this kind is open under the number ${number}.`);
  }

  /** Ignores a number that is not open: the resource may have closed itself. */
  close(number: number): void {
    const resource = this.#open.get(number);
    this.#open.delete(number);
    resource?.close();
  }

  closeAll(): void {
    const open = [...this.#open.values()];
    this.#open.clear();
    for (const resource of open) resource.close();
  }
}
