/** The objective of durability, read from the verdict. */
import type { Durability } from '../../slo/index.js';
import type { Health } from '../health-report.js';

export function durabilityOf(health: Health | null): Durability {
  if (health === null) return { lostValues: 0, replicas: null, voters: 0 };
  const lostValues = health.shards.reduce((sum, one) => sum + one.documentsUnrecoverable, 0);
  // A store without replicas has no groups, and is its own copy.
  if (health.groups.length === 0) return { lostValues, replicas: 1, voters: 1 };
  const counted = health.groups.map(({ replicas }) => replicas.filter(({ counts }) => counts));
  return {
    lostValues,
    replicas: Math.min(...counted.map(({ length }) => length)),
    voters: Math.max(...health.groups.map(({ nodes }) => nodes.length)),
  };
}
