/** Opens the store of a cluster whose nodes are other processes. */
import { type EncodingOption, limits } from '../../runtime/config/index.ts';
import { readingFrom, requireNetwork, workingFolder } from '../../runtime/io/index.ts';
import type { PublicStore } from '../../store/contract/index.ts';
import {
  type Decoded,
  type Encodings,
  entryUsage,
  ofCluster,
  opened,
  RemoteThemis,
  type Themis,
} from '../database/index.ts';
import { type DiskUsage, diskUsageOf } from '../level/index.ts';
import { type ConnectOptions, validateConnectOptions } from './connect-options.ts';

/**
 * Connects to a cluster: `connect('10.0.0.1:7101,10.0.0.2:7101', { certificates: './certs' })`. Any
 * of its nodes will do; they name the others. The store is used like one of `open`, except that
 * `getSync` is refused.
 *
 * Errors: THEMIS_CONFIG_INVALID, THEMIS_CERTIFICATE_INVALID, THEMIS_UNAUTHENTICATED,
 * THEMIS_UPGRADE_NEEDED while a node runs an earlier release, and THEMIS_UNAVAILABLE when
 * no node answers for 30 seconds.
 *
 * @example
 * const db = await connect('db-1:7101,db-2:7101', { certificates: './certs' });
 */
export function connect<KE extends EncodingOption, VE extends EncodingOption, _Inferred>(
  endpoints: string | readonly string[],
  options?: Omit<ConnectOptions, keyof Encodings<KE, VE>> & Encodings<KE, VE>,
): Promise<Themis<Decoded<KE>, Decoded<VE>>>;
export function connect<K, V>(
  endpoints: string | readonly string[],
  options?: ConnectOptions,
): Promise<Themis<K, V>>;
export function connect<K, V>(
  endpoints: string | readonly string[],
  options: ConnectOptions = {},
): Promise<Themis<K, V>> {
  return connectWithin(endpoints, options, limits.clientOpenMs);
}

/** `waitMs`: how long to retry while no node is reachable; the nodes may still be starting. */
export async function connectWithin<K, V>(
  endpoints: string | readonly string[],
  options: ConnectOptions,
  waitMs: number,
): Promise<Themis<K, V>> {
  const addresses = validateConnectOptions(endpoints, options);
  requireNetwork();
  return opened(clientOf<K, V>([...addresses], { ...options }, waitMs));
}

/** The subclass adds no members, so that a client has the same type as a store from `open`. */
function clientOf<K, V>(
  endpoints: readonly string[],
  options: ConnectOptions,
  waitMs: number,
): Themis<K, V> {
  class ClusterClient extends RemoteThemis<K, V> {
    protected readonly [ofCluster] = true;

    /** The nodes that were given to `connect`. */
    override get location(): string {
      return endpoints.join(',');
    }

    protected override [diskUsageOf](store: PublicStore): Promise<DiskUsage> {
      return entryUsage(store);
    }
  }
  const { keyEncoding, valueEncoding, sublevel, registry, tracing } = options;
  const own = { keyEncoding, valueEncoding, sublevel, registry, tracing };
  // Certificates and lists of nodes are reread later, when the working directory may differ.
  const folder = workingFolder();
  return new ClusterClient(endpoints.join(','), own, async () => {
    // Loaded lazily: embedded stores need no network code.
    const { openClientStore, thisMachine } = await import('./open-client-store.ts');
    const machine = thisMachine();
    const files = readingFrom(folder, machine.files);
    return openClientStore(endpoints, options, waitMs, { ...machine, files });
  });
}
