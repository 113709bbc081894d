/** Finds the record of an unfinished restore, at the node that leads its shard. */

import { groupOf, type SlotMap, slotOf } from '../../../protocols/metadata/index.js';
import { isThemisError } from '../../../runtime/base/index.js';
import { decodeRestore, restoreKey } from '../../../store/contract/index.js';
import type { NodeEngine } from '../../replica/index.js';

export class RestoreWatch {
  /** Of the last poll, as sentences. */
  findings: readonly string[] = [];

  async poll(engine: NodeEngine | null, slots: SlotMap | null): Promise<void> {
    const group = engine && slots && groupOf(slots.ownerOf(slotOf(restoreKey, engine.kernel)));
    const host = group === null ? undefined : engine?.node.hosts[group];
    try {
      const value =
        host?.isServing === true ? await host.replica?.store.get(restoreKey) : undefined;
      const isRestoring = decodeRestore(value) !== null;
      this.findings = isRestoring ? ['A restore is unfinished; wait, or run it again.'] : [];
    } catch (error) {
      // A state that cannot be read has a finding of its own.
      if (!isThemisError(error)) throw error;
    }
  }
}
