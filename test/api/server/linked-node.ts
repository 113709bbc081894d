/** A cluster of one node in this process, whose links a test configures. */
import { rmSync } from 'node:fs';
import { SocketLinks, type SocketLinksOptions } from '../../../src/api/server/socket-links.ts';
import { type RunningNode, startNodeOn } from '../../../src/cluster/member/index.ts';
import { nodeMachine } from '../../../src/cluster/replica/index.ts';
import { EventLog } from '../../../src/runtime/events/index.ts';
import { backgroundFilesOver, loopBusyMs, nodeRuntime } from '../../../src/runtime/io/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { TestFolder } from '../../network/security/certificates.ts';
import { freeAddresses } from './free-ports.ts';

type Settings = Partial<SocketLinksOptions> & { readonly shards: number };

/** With `certificates: '/certs'`, the node has the certificate of a TestFolder. */
export async function withLinkedNode(
  { shards, certificates = null, ...settings }: Settings,
  work: (address: string, node: RunningNode) => Promise<void>,
): Promise<void> {
  const runtime = nodeRuntime();
  const directory = temporaryFolder();
  const [listen = ''] = await freeAddresses(1);
  const links = await SocketLinks.open({
    ...runtime,
    auditPath: '/certs/audit',
    busyMs: loopBusyMs,
    certificates,
    callFailed: () => undefined,
    files: backgroundFilesOver(new TestFolder().files),
    ...settings,
  });
  const engine = { computeThreads: 1, segmentBytes: 32 * 2 ** 20 };
  const own = { links, machine: nodeMachine(undefined), events: new EventLog(runtime.clock) };
  const node = await startNodeOn(
    { directory, listen, peers: [listen], certificates, shards, engine },
    { ...runtime, ...own, nodeLostMs: 600_000 },
  );
  try {
    await node.whenReady();
    await work(listen, node);
  } finally {
    await node.stop();
    rmSync(directory, { recursive: true, force: true });
  }
}
