/** The cluster or store behind a console; both reconnect after an outage. */

import { observeCluster } from '../../../api/client/index.ts';
import type { Themis } from '../../../api/database/index.ts';
import { CertificateFolder, Confinement, roles } from '../../../network/security/index.ts';
import { harmless, isThemisError, untilAborted } from '../../../runtime/base/index.ts';
import { backgroundFilesOver } from '../../../runtime/io/index.ts';
import type { ClusterControl, ConsoleTarget } from '../../console/index.ts';
import { drain } from '../cluster/change.ts';
import { changeCluster, fenceNode } from '../cluster/change-requests.ts';
import { certificatesOf } from '../common/certificates-of.ts';
import type { CliContext } from '../common/command.ts';
import { endpointsOf, openNamedStore, storeFolder, withStore } from '../common/with-store.ts';
import { borrowingFrom } from './borrowed-store.ts';

type TargetUse = (target: ConsoleTarget) => Promise<void>;

/** Operators start a console when nodes are in trouble, and those may answer late. */
const startAttempts = 5;

/** Throws if the target cannot be reached at the start. */
export function withTarget(context: CliContext, use: TargetUse): Promise<void> {
  const { settings } = context;
  // A node's folder supplies its endpoint.
  const isNode = settings.source('endpoints') === 'file';
  const endpoints = isNode ? settings.text('endpoints') : endpointsOf(context);
  return endpoints === null ? withFolder(context, use) : withNodes(context, endpoints, use);
}

async function withNodes(context: CliContext, endpoints: string, use: TargetUse) {
  const certificates = certificatesOf(context);
  const options = certificates === null ? { insecure: true } : { certificates };
  const observe = (attemptsLeft: number): ReturnType<typeof observeCluster> =>
    observeCluster(endpoints, options).catch((error: unknown) => {
      if (attemptsLeft === 1 || !isThemisError(error, 'THEMIS_UNAVAILABLE')) throw error;
      return observe(attemptsLeft - 1);
    });
  const observer = await untilAborted(context.signal, observe(startAttempts));
  // Tracks all nodes' addresses, since the given endpoints may fail later.
  let addresses = observer.given;
  let connecting: Promise<Themis> | undefined;
  /** Connects on demand, and again after a failure. */
  const connected = (): Promise<Themis> => {
    connecting ??= context.environment.connectStore(addresses, options).catch((error: unknown) => {
      connecting = undefined;
      throw error;
    });
    return connecting;
  };
  const security = certificates === null ? ['--insecure'] : ['--certs', certificates];
  try {
    await use({
      location: endpoints,
      flags: ['--endpoints', endpoints, ...security],
      cluster: controlOf(() => ({
        ...context,
        settings: context.settings.with('endpoints', addresses.join(',')),
      })),
      async health() {
        const health = await observer.health();
        const answering = health.nodes.filter(({ condition }) => condition !== 'silent');
        addresses = [...new Set([...observer.given, ...answering.map((one) => one.address)])];
        return health;
      },
      events: (limit) => observer.events({ limit }),
      withStore: async (use) => use(await connected()),
    });
  } finally {
    await observer.close();
    await (await connecting?.catch(harmless('the callers of `withStore` got the error')))?.close();
  }
}

function controlOf(context: () => CliContext): ClusterControl {
  return {
    rights: () => rightsOf(context()),
    async change(action) {
      const own = context();
      if (action.kind === 'drain') return (await drain(own, action.node)).text;
      if ('shard' in action) await changeCluster(own, action);
      else if (action.kind === 'fence') await fenceNode(own, action.node, false);
      else
        await changeCluster(own, { ...action, kind: action.kind === 'leave' ? 'remove' : 'keep' });
      return null;
    },
    rehearseFence: async (node) => void (await fenceNode(context(), node, true)),
  };
}

/** A node's folder may have no client certificate. */
async function rightsOf(context: CliContext): ReturnType<ClusterControl['rights']> {
  const path = certificatesOf(context);
  if (path === null) return { roles: new Set(roles), confinement: null };
  const { fileSystem, clock, timers } = context.environment;
  const files = backgroundFilesOver(fileSystem);
  const folder = await CertificateFolder.open({ path, kind: 'any', files, clock, timers });
  folder.close();
  const { identity } = folder.material;
  const held = identity.kind === 'client' ? identity.roles : new Set(roles);
  return { roles: held, confinement: Confinement.of(identity) };
}

/** Each request opens the store, or uses the program that has it, so no program is locked out. */
async function withFolder(context: CliContext, use: TargetUse): Promise<void> {
  const access = { isReading: true, mayRepair: true };
  // Fails for a folder without a store, and prints the notes of an open once.
  await withStore(context, async () => undefined, access);
  const quiet = { ...context, terminal: { ...context.terminal, note: () => undefined } };
  const borrow = borrowingFrom(() => openNamedStore(quiet, access), context.terminal);
  const location = storeFolder(context);
  await use({
    location,
    flags: ['--dir', location],
    cluster: null,
    health: () => borrow((store) => store.health()),
    events: (limit) => borrow((store) => store.events({ limit })),
    withStore: borrow,
  });
}
