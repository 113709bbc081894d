/** The cluster or store behind a console; both reconnect after an outage. */

import { observeCluster } from '../../../api/client/index.js';
import type { Themis } from '../../../api/database/index.js';
import { CertificateFolder, Confinement, roles } from '../../../network/security/index.js';
import { harmless, isThemisError, ThemisError, untilAborted } from '../../../runtime/base/index.js';
import { backgroundFilesOver } from '../../../runtime/io/index.js';
import type { ClusterControl, ConsoleTarget } from '../../console/index.js';
import { drain } from '../cluster/change.js';
import { changeCluster, fenceNode } from '../cluster/change-requests.js';
import { certificatesOf } from '../common/certificates-of.js';
import type { CommandContext } from '../common/command.js';
import { endpointsOf, storeFolder, withStore } from '../common/with-store.js';

type TargetUse = (target: ConsoleTarget) => Promise<void>;

/** Operators start a console when nodes are in trouble, and those may answer late. */
const startAttempts = 5;

/** Throws if the target cannot be reached at the start. */
export function withTarget(context: CommandContext, use: TargetUse): Promise<void> {
  const { settings } = context;
  // A node's folder supplies its endpoint.
  const isNode = settings.source('endpoints') === 'file';
  const endpoints = isNode ? settings.text('endpoints') : endpointsOf(context);
  return endpoints === null ? withFolder(context, use) : withNodes(context, endpoints, use);
}

/** A store that is opened on demand, and again after a failure. */
class ReopenedStore {
  readonly #open: () => Promise<Themis>;
  #opening: Promise<Themis> | null;

  constructor(open: () => Promise<Themis>, first: Themis | null) {
    this.#open = open;
    this.#opening = first && Promise.resolve(first);
  }

  get(): Promise<Themis> {
    this.#opening ??= this.#open().catch((error: unknown) => {
      this.#opening = null;
      throw error;
    });
    return this.#opening;
  }

  /** The next `get` opens it again. */
  async close(): Promise<void> {
    const opening = this.#opening;
    this.#opening = null;
    await (await opening?.catch(harmless('the callers of `get` got the error')))?.close();
  }
}

async function withNodes(context: CommandContext, endpoints: string, use: TargetUse) {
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
  const store = new ReopenedStore(() => context.environment.connectStore(addresses, options), null);
  const security = certificates === null ? ['--insecure'] : ['--certs', certificates];
  try {
    await use({
      location: endpoints,
      flags: ['--endpoints', endpoints, ...security],
      holdsLock: false,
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
      store: () => store.get(),
    });
  } finally {
    await observer.close();
    await store.close();
  }
}

function controlOf(context: () => CommandContext): ClusterControl {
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
async function rightsOf(context: CommandContext): ReturnType<ClusterControl['rights']> {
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

function withFolder(context: CommandContext, use: TargetUse): Promise<void> {
  const show = (store: Themis): Promise<void> => {
    // Only the process that has the folder could have created it.
    if (!store.supports.createIfMissing) return withProgram(context, store, use);
    context.terminal.note(
      'note: no program has this store open; none can open it while the console runs\n',
    );
    return use({ ...folderTarget(context, async () => store), holdsLock: true });
  };
  return withStore(context, show, { isReading: true, mayRepair: true });
}

/** Never opens the store itself after its program exits: the lock would block a restart. */
async function withProgram(context: CommandContext, first: Themis, use: TargetUse): Promise<void> {
  const location = storeFolder(context);
  const store = new ReopenedStore(async () => {
    const attached = await context.environment.attachStore(location);
    if (typeof attached === 'object') return attached;
    const message = `No program has ${location} open. The console waits for one.`;
    throw new ThemisError('THEMIS_UNAVAILABLE', message);
  }, first);
  const target = folderTarget(context, () => store.get());
  const health = async () => {
    const attached = await store.get();
    // The size shows whether the other process still has the store open.
    await attached.approximateSize('a', 'b').catch(() => store.close());
    return target.health();
  };
  await use({ ...target, health }).finally(() => store.close());
}

function folderTarget(context: CommandContext, store: () => Promise<Themis>): ConsoleTarget {
  const location = storeFolder(context);
  return {
    location,
    flags: ['--dir', location],
    holdsLock: false,
    cluster: null,
    health: async () => (await store()).health(),
    events: async (limit) => (await store()).events({ limit }),
    store,
  };
}
