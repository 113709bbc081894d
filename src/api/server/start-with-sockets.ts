/** Starts a node on real files, sockets and clocks. */

import { join } from 'node:path';
import {
  LoopLoad,
  type NodeOptions,
  type RunningNode,
  startNodeOn,
  validateNodeOptions,
} from '../../cluster/member/index.ts';
import { nodeMachine } from '../../cluster/replica/index.ts';
import { etcdAddressOf, readEtcdSecrets, waitForHost } from '../../network/discovery/index.ts';
import { hostPortOf, inCallerContext } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { EventLog } from '../../runtime/events/index.ts';
import {
  alignedTimers,
  connectionBounds,
  type HttpApi,
  keepProcessAlive,
  loopBusyMs,
  loopWorkMeter,
  nodeClock,
  nodeJsonCalls,
  nodeRuntime,
  nodeTimers,
  pinnedIn,
  readingFrom,
  systemNames,
  systemRandom,
} from '../../runtime/io/index.ts';
import { checkAddon } from '../../runtime/kernel/index.ts';
import { Archiver } from '../../store/backup/index.ts';
import { ArchiveNote, auditFileName, requireNotedArchive } from '../../store/core/index.ts';
import { announcedNode } from './announce-node.ts';
import { nodeAdmin } from './node-admin.ts';
import { powerPolicyOf } from './power-policy.ts';
import { SocketLinks } from './socket-links.ts';

/** `folder`: the base of relative paths in the option `announce`. */
export async function startWithSockets(
  options: NodeOptions,
  folder: string | null,
): Promise<{ running: RunningNode; adminApi: (httpHost: string) => HttpApi }> {
  // Loaded before the node serves: loading it at the first scrape would block the event loop.
  await import('prom-client');
  const clock = nodeClock();
  const timers = alignedTimers(nodeTimers(), clock);
  const { certificates, directory: given, engine } = validateNodeOptions(options);
  const directory = pinnedIn(given);
  const auditPath = join(directory, auditFileName);
  const callFailed = inCallerContext(options.callFailed ?? (() => undefined));
  checkAddon(engine?.kernel);
  requireNotedArchive(directory, engine ?? {});
  const doubt = engine?.archive === undefined ? new ArchiveNote(directory).doubt() : null;
  if (doubt !== null) process.emitWarning(doubt, { type: 'ThemisWarning' });
  const machine = nodeMachine(engine?.kernel);
  const files = readingFrom(folder, machine.files);
  const etcd = etcdAddressOf(options.announce ?? '');
  // Unusable credential files fail the start. An unreachable etcd does not.
  if (etcd !== null) await readEtcdSecrets(etcd, files);
  const power = await powerPolicyOf(options, { files, timers });
  const host = hostPortOf(options.listen ?? '')?.host;
  if (host !== undefined) {
    await waitForHost(host, { names: systemNames(), clock, timers }).finally(keepProcessAlive());
  }
  const archiver = await Archiver.of(directory, engine ?? {}, { ...nodeRuntime(), clock, timers });
  const events = new EventLog(clock);
  if (options.onEvent !== undefined) events.subscribe(inCallerContext(options.onEvent));
  const links = await SocketLinks.open({
    auditPath,
    bounds: connectionBounds(),
    busyMs: loopBusyMs,
    certificates,
    callFailed,
    clock,
    timers,
    files,
    events,
  });
  const nodeLostMs = (options.lostAfterSeconds ?? limits.nodeLostMs / 1000) * 1000;
  try {
    const environment = { links, machine, clock, timers, random: systemRandom(), nodeLostMs };
    const own = { archiver, events, power, loop: new LoopLoad(loopWorkMeter()), isObserved: true };
    const node = await startNodeOn({ ...options, directory }, { ...environment, ...own });
    // Keeps the process alive until the stop has ended: the sockets close before that.
    void node.whenStopped().finally(keepProcessAlive());
    const deps = { calls: nodeJsonCalls(), files, timers, keepAlive: keepProcessAlive };
    const running = etcd === null ? node : announcedNode(node, options.zone, etcd, deps);
    const admin = { ...links.forAdmin, node, events, clock, timers };
    return { running, adminApi: (httpHost) => nodeAdmin(admin, httpHost) };
  } catch (error) {
    await archiver?.abort();
    await links.close();
    throw error;
  }
}
