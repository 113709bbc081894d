/** Names of hosts and services. Every method rejects with the system's error and its `code`. */
import dns from 'node:dns/promises';

export interface NameLookup {
  /** All addresses of a host, from the system's hosts file and the DNS. */
  addresses(host: string): Promise<readonly string[]>;
  /** Hosts and ports of a service, by its SRV records. */
  services(name: string): Promise<readonly { readonly host: string; readonly port: number }[]>;
}

/**
 * Running lookups of the process, by host. One cannot be cancelled, and Node runs two at a time:
 * retries of a name without an answer would queue up before all other names.
 */
const lookups = new Map<string, Promise<readonly { readonly address: string }[]>>();

export function systemNames(): NameLookup {
  return {
    async addresses(host) {
      const lookup = lookups.getOrInsertComputed(host, () =>
        dns.lookup(host, { all: true }).finally(() => lookups.delete(host)),
      );
      const found = await lookup;
      return found.map(({ address }) => address);
    },
    async services(name) {
      // Not imported by name: `dns.setServers` of an application replaces the function.
      const records = await dns.resolveSrv(name);
      return records.map(({ name: host, port }) => ({ host, port }));
    },
  };
}
