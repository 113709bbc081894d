/** Authorizes the calls of a session by their rows in calls/table.ts. */

import { groupOf } from '../../../protocols/metadata/index.ts';
import { ThemisError } from '../../../runtime/base/index.ts';
import type { BodyReader } from '../../../runtime/codec/index.ts';
import type { Confinement, Right } from '../../security/index.ts';
import { shardList } from '../calls/commit-codecs.ts';
import { methodOf } from '../calls/table.ts';

export interface SessionGuard {
  /** The caller's name, for messages. */
  readonly caller: string;
  /** The name under which the caller shares the node's resources. Absent or null: no client. */
  readonly client?: string | null;
  /** Present for a confined client, whose calls must also pass ConfinedCalls. */
  readonly confined?: {
    readonly confinement: Confinement;
    /** Records a call that ConfinedCalls has refused. */
    refused(call: string): void;
  };
  /**
   * Throws THEMIS_PERMISSION_DENIED unless the caller has the right, for a confined client in any
   * sublevel. Nobody has the right null.
   */
  authorize(call: string, right: Right | null): void;
  /** Records the end of an administrative call; `error` is null if it succeeded. */
  audit(call: string, error: unknown): void;
}

/** For callers that have all rights. */
export const noGuard: SessionGuard = {
  caller: 'this process',
  authorize: () => undefined,
  audit: () => undefined,
};

/**
 * Checks the calls of one session.
 *
 * Invariant: `#allowed` has only methods that the guard has authorized. A write to the metadata
 * shard is authorized each time.
 */
export class CallCheck {
  readonly #guard: SessionGuard;
  readonly #allowed = new Set<number>();

  constructor(guard: SessionGuard) {
    this.#guard = guard;
  }

  /** Throws THEMIS_PERMISSION_DENIED. `body` has the arguments, and keeps its position. */
  check(number: number, body: BodyReader): void {
    const method = methodOf(number);
    if (!this.#allowed.has(number)) {
      this.#guard.authorize(method?.name ?? '', method?.right ?? null);
      this.#allowed.add(number);
    }
    if (method === undefined || method.changes === null) return;
    const { bytes, at, left } = body;
    const isMetadata =
      method.changes === 'shard'
        ? isMetadataShard(body.varint())
        : shardList.read(body).some(isMetadataShard);
    body.reset(bytes, at, at + left);
    if (isMetadata) this.#guard.authorize('changeMetadata', 'node');
  }

  /** The same for a call that is relayed to another node; `body` begins with the method. */
  checkRelayed(body: BodyReader): void {
    const number = body.u8();
    const method = methodOf(number);
    if (method?.isDirect === true) {
      const message = `${method.name} needs a connection to the node itself.`;
      throw new ThemisError('THEMIS_PERMISSION_DENIED', message);
    }
    this.check(number, body);
  }
}

function isMetadataShard(shard: number): boolean {
  return groupOf(shard) === 0;
}
