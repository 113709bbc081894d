/** The slot map that a client starts with. */

import type { ShardLeader } from '../../cluster/router/index.js';
import { readSlots, type SlotMap } from '../../protocols/metadata/index.js';
import { must } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import type { ReadPoint, ShardService } from '../../store/contract/index.js';

/**
 * Reads it at the leader of the metadata shard, or without one at any replica: shards refuse calls
 * that are made with an outdated map. Throws THEMIS_UNAVAILABLE when neither answers.
 */
export async function firstSlots(metadata: ShardLeader, slackMs: number): Promise<SlotMap> {
  if (!(await metadata.seek(limits.clientLeadersMs + slackMs))) {
    const applied = metadata.services.map(async (service) => {
      return (await slotsAt(service, { kind: 'applied', from: 1 })) ?? Promise.reject();
    });
    const slots = await Promise.any(applied).catch(() => null); // The next read says why.
    if (slots !== null) return slots;
  }
  const slots = await metadata.read((service) => slotsAt(service, { kind: 'newest' }));
  return must(slots, 'a cluster that answers has a map');
}

function slotsAt(service: ShardService, at: ReadPoint): Promise<SlotMap | null> {
  return readSlots(async (key) => (await service.getMany([key], at))[0]);
}
