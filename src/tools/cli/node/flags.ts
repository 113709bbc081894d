/** Flags of a node, including the engine options that a cluster lets each node choose. */

import { eventLevels } from '../../../runtime/base/index.ts';
import { limits, nodeOptionNames, optionTable } from '../../../runtime/config/index.ts';
import { flagOf } from '../common/engine-flags.ts';
import type { Flag } from '../common/flag.ts';
import { insecureFlag } from '../common/shared-flags.ts';
import { failoverFlags } from './failover-flags.ts';

export const nodeEngineFlags: readonly Flag[] = optionTable
  .filter(({ name }) => nodeOptionNames.some((own) => own === name))
  .map(flagOf)
  .map((flag) => {
    const isOwn = flag.key === 'snapshotSecondsMax';
    return isOwn ? { ...flag, defaultText: String(limits.nodeSnapshotSeconds) } : flag;
  });

export const nodeFlags: readonly Flag[] = [
  {
    key: 'listen',
    kind: 'text',
    placeholder: 'host:port',
    description: 'where this node serves',
  },
  {
    key: 'advertise',
    kind: 'text',
    placeholder: 'host:port',
    description: 'where nodes and clients reach it, if not at the address of listen',
  },
  {
    key: 'peers',
    kind: 'list',
    placeholder: 'host:port,...',
    description:
      'all nodes that create the cluster, in the same order at each; optional on loopback',
  },
  {
    key: 'certs',
    kind: 'text',
    placeholder: 'folder',
    description: 'ca.crt, node.crt and node.key (or tls.crt and tls.key), for mutual TLS',
  },
  insecureFlag,
  {
    key: 'http',
    kind: 'text',
    placeholder: '[host:]port',
    description: 'probes and metrics for everybody, and the admin API (host: 127.0.0.1)',
  },
  {
    key: 'forgetSettings',
    kind: 'switch',
    description: 'use none of the settings that earlier starts have left in the folder',
  },
  {
    key: 'zone',
    kind: 'text',
    placeholder: 'name',
    description: 'replicas and fragments are spread over zones, such as racks',
  },
  {
    key: 'leadLast',
    kind: 'switch',
    description: 'lead a shard only while no other node can; for a distant node',
  },
  {
    key: 'announce',
    kind: 'text',
    placeholder: 'etcd:host:port/prefix',
    description: 'where the node lists itself for clients while it serves',
  },
  {
    key: 'shards',
    kind: 'number',
    min: 1,
    max: limits.shardsOfClusterMax,
    description: 'groups that keys are spread over in the beginning; see themis shard split',
  },
  {
    key: 'replicas',
    kind: 'number',
    placeholder: '3|5',
    min: limits.replicasDefault,
    max: limits.replicasMax,
    description: 'copies of each shard in the beginning; see themis cluster replicas',
  },
  {
    key: 'drainSeconds',
    kind: 'number',
    isWhole: false,
    min: 0,
    max: 3600,
    default: 20,
    description: 'how long a stopping node may hand over what it leads',
  },
  {
    key: 'log',
    kind: 'choice',
    choices: ['text', 'json'],
    default: 'text',
    description: 'how events are printed',
  },
  {
    key: 'logLevel',
    kind: 'choice',
    choices: eventLevels,
    default: 'info',
    description: 'the least level of printed events',
  },
  ...failoverFlags,
  ...nodeEngineFlags,
];
