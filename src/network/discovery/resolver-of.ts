/**
 * Parses the addresses that users give for a cluster:
 *
 *   host:port                          a node; several make a list
 *   file:/etc/themis/nodes             a file with one address per line
 *   dns:themis.example.org:7100        all addresses of a host
 *   srv:_themis._tcp.example.org       all hosts of a service
 *   etcd:10.0.0.1:2379,10.0.0.2:2379/themis    keys below a prefix (etcd-address.ts)
 */
import { hostPortOf, shownAddress, ThemisError } from '../../runtime/base/index.ts';
import {
  type BackgroundFiles,
  type NameLookup,
  nodeJsonCalls,
  systemNames,
  type Timers,
} from '../../runtime/io/index.ts';
import { lookUp } from './discovery.ts';
import { hostResolver, serviceResolver } from './dns-resolver.ts';
import { isReachable, type Resolver } from './endpoint.ts';
import { etcdAddressOf } from './etcd-address.ts';
import type { EtcdDeps } from './etcd-gateway.ts';
import { etcdResolver } from './etcd-resolver.ts';
import { fileResolver } from './file-resolver.ts';

export interface ResolverDeps extends EtcdDeps {
  readonly names: NameLookup;
}

/** Throws THEMIS_CONFIG_INVALID unless `places` has one of the forms above. */
export function resolverOf(places: readonly string[], deps: ResolverDeps): Resolver {
  const [first = ''] = places;
  if (places.length === 1 && !isReachable(first)) return resolverOfSource(first, deps);
  // A comma in a password splits its address.
  const wrong = places.find(hasLogin) ?? places.find((place) => !isReachable(place));
  if (wrong !== undefined || places.length === 0) throw invalid(wrong ?? '');
  const endpoints = places.map((address) => ({ address, zone: null }));
  return { resolve: async () => endpoints };
}

/** Resolves `places` once, for commands that need no updates. */
export async function addressesAt(
  places: readonly string[],
  files: BackgroundFiles,
  timers: Timers,
): Promise<string[]> {
  const deps = { files, timers, names: systemNames(), calls: nodeJsonCalls() };
  return (await lookUp(resolverOf(places, deps), timers)).map(({ address }) => address);
}

function resolverOfSource(source: string, deps: ResolverDeps): Resolver {
  const { files, names } = deps;
  const [, scheme, rest = ''] = /^(file|dns|srv|etcds?):(.+)$/.exec(source) ?? [];
  if (scheme === 'file') return fileResolver(files, rest);
  if (scheme === 'srv' && !hasLogin(rest)) return serviceResolver(deps, rest);
  if (scheme === 'dns') {
    const address = hostPortOf(rest);
    if (address !== null && address.port > 0)
      return hostResolver(names, address.host, address.port);
  }
  const etcd = etcdAddressOf(source);
  if (etcd !== null) return etcdResolver(deps, etcd);
  throw invalid(source);
}

function hasLogin(place: string): boolean {
  return place.includes('@');
}

const etcdForm = 'HOST:PORT,HOST:PORT/PREFIX, without // before the hosts or / after the prefix';
const formsByScheme: ReadonlyMap<string, string> = new Map([
  ['dns', 'dns:NAME:PORT, as the only place'],
  ['etcd', `etcd:${etcdForm}`],
  ['etcds', `etcds:${etcdForm}`],
]);

function invalid(place: string): ThemisError {
  const [scheme = ''] = place.split(':');
  const forms = formsByScheme.get(scheme) ?? 'host:port, or one of file:, dns:, srv: and etcd:';
  const message = `${shownAddress(place)} names no node; write ${forms} (docs/CLIENT.md).`;
  return new ThemisError('THEMIS_CONFIG_INVALID', message);
}
