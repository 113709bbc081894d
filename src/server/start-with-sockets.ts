/** Starts a node on real files, sockets and clocks. */
import { join, resolve } from 'node:path';
import {
  type NodeOptions,
  type RunningNode,
  startNodeOn,
  validateNodeOptions,
} from '../cluster/index.js';
import { limits } from '../config/index.js';
import { etcdAddressOf } from '../discovery/index.js';
import { nodeClock, nodeJsonCalls, nodeTimers, systemRandom } from '../io/index.js';
import { nodeMachine } from '../node/index.js';
import { announceNode } from './announce-node.js';
import { GrpcLinks } from './grpc-links.js';

export async function startWithSockets(options: NodeOptions): Promise<RunningNode> {
  const clock = nodeClock();
  const timers = nodeTimers();
  const { certificates, directory, engine } = validateNodeOptions(options);
  const auditPath = join(resolve(directory), 'audit.log');
  const { callFailed = () => undefined } = options;
  const machine = nodeMachine(engine?.kernel);
  const { files } = machine;
  const links = await GrpcLinks.open({ auditPath, certificates, callFailed, clock, timers, files });
  const { nodeLostMs } = limits;
  try {
    const environment = { links, machine, clock, timers, random: systemRandom(), nodeLostMs };
    const node = await startNodeOn(options, environment);
    const etcd = etcdAddressOf(options.announce ?? '');
    if (etcd !== null) void announceNode(node, options.zone, etcd, nodeJsonCalls(), timers);
    return node;
  } catch (error) {
    await links.close();
    throw error;
  }
}
