/** Bugs that break the promise of five replicas, or of a founding by zones. */
import type { PlantedBug } from './run-planted.ts';

export const fiveBugs: readonly PlantedBug[] = [
  {
    name: 'five: replicas go to three without regard to the nodes that are away',
    file: 'src/protocols/metadata/placement.ts',
    find: 'Number(this.#away.has(node))',
    replace: '0',
    test: 'test/protocols/metadata/placement.test.ts',
    expects: 'replicas go to five and back',
  },
  {
    name: 'five: a founding ignores the zones',
    file: 'src/cluster/member/directory/founding.ts',
    find: 'return hasZones ?',
    replace: 'return false ?',
    test: 'test/protocols/metadata/zones.test.ts',
    expects: 'a new cluster has the best spread',
  },
  {
    name: 'five: a large value is acknowledged with one spare fragment',
    file: 'src/cluster/replica/values/cluster-code.ts',
    find: 'minorityOf(Math.min(nodes, replicas))',
    replace: '1',
    test: 'test/storage/blob/fragment-zones.test.ts',
    expects: 'with five replicas a value written with two nodes away',
  },
  {
    name: 'five: a second node may stop whatever the parity of large values',
    file: 'src/store/health/node-health.ts',
    find: 'absent.length < parityOf(cluster)',
    replace: 'true',
    test: 'test/store/health/judge.test.ts',
    expects: 'a second of five nodes may stop',
  },
  {
    name: 'five: an embedded store of five replicas is trimmed to three',
    file: 'src/cluster/member/directory/directory-leader.ts',
    find: 'upkeepOf(wanted,',
    replace: 'upkeepOf(known,',
    test: 'test/cluster/member/directory/directory-leader.test.ts',
    expects: 'an embedded cluster keeps all its replicas',
  },
  {
    name: 'five: a node of the previous release joins after the ratchet has moved',
    file: 'src/cluster/member/directory/directory-leader.ts',
    find: 'request.featureLevel, clusterLevel(known)',
    replace: 'request.featureLevel, 0',
    test: 'test/cluster/member/directory/directory-leader.test.ts',
    expects: 'the ratchet moves once',
  },
];
