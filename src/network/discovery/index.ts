/**
 * discovery: finds the addresses of nodes, and chooses a node for each call.
 *
 *   resolverOf   a resolver for what a user wrote: addresses, a file, the DNS, etcd
 *   Discovery    keeps the endpoints of a resolver up to date
 *   Balancer     chooses one of them for each call, by one strategy
 *   EtcdAnnouncement   lists a node in etcd while it runs
 *
 * Invariant: a failed lookup removes no endpoint.
 * May import: base, config, io, resilience.
 */
export { Balancer } from './balancer.ts';
export { Discovery } from './discovery.ts';
export { waitForHost } from './dns-resolver.ts';
export type { Endpoint } from './endpoint.ts';
export { type EtcdAddress, etcdAddressOf, readEtcdSecrets } from './etcd-address.ts';
export { EtcdAnnouncement } from './etcd-announcement.ts';
export type { EtcdDeps } from './etcd-gateway.ts';
export { addressesAt, type ResolverDeps, resolverOf } from './resolver-of.ts';
