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
export { Balancer } from './balancer.js';
export { Discovery } from './discovery.js';
export { waitForHost } from './dns-resolver.js';
export type { Endpoint } from './endpoint.js';
export { type EtcdAddress, etcdAddressOf, readEtcdSecrets } from './etcd-address.js';
export { EtcdAnnouncement } from './etcd-announcement.js';
export type { EtcdDeps } from './etcd-gateway.js';
export { addressesAt, type ResolverDeps, resolverOf } from './resolver-of.js';
