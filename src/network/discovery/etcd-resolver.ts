/** Endpoints that nodes announced in etcd (etcd-announcement.ts), watched for changes. */
import { malformed, type ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { type Endpoint, isReachable, type Resolver } from './endpoint.ts';
import type { EtcdAddress } from './etcd-address.ts';
import { type EtcdDeps, EtcdGateway, member, rangeBelow } from './etcd-gateway.ts';

export function etcdResolver(deps: EtcdDeps, address: EtcdAddress): Resolver {
  const { prefix } = address;
  const gateway = new EtcdGateway(deps, address);
  const range = rangeBelow(prefix);
  let revision = 0;
  return {
    source: `etcd at ${address.hosts.join(', ')}`,
    async resolve(signal) {
      const endpoints: Endpoint[] = [];
      for (let key = range.key; endpoints.length < limits.endpointsMax;) {
        const body = { ...range, key, limit: limits.endpointsMax };
        const answer = await gateway.call('/v3/kv/range', body, signal);
        const at = Number(member(member(answer, 'header'), 'revision'));
        const entries = member(answer, 'kvs') ?? [];
        if (!Number.isSafeInteger(at) || !Array.isArray(entries)) throw unexpected();
        if (key === range.key) revision = at;
        const page = entries.map((entry) => entryOf(entry, prefix));
        // Skip other keys below the prefix, such as those of a cluster with a longer prefix.
        for (const { address, zone } of page)
          if (isReachable(address)) endpoints.push({ address, zone });
        const last = page.at(-1);
        if (member(answer, 'more') !== true || last === undefined) break;
        key = Buffer.concat([last.key, Buffer.of(0)]).toString('base64');
      }
      return endpoints;
    },
    /** Also resolves without a change, when the watch ends or its revision is compacted. */
    async changed(signal) {
      const request = { create_request: { ...range, start_revision: revision + 1 } };
      let isCreated = false;
      try {
        for await (const value of gateway.stream('/v3/watch', request, signal)) {
          if (member(member(value, 'result'), 'created') !== true) return;
          isCreated = true;
        }
      } catch (error) {
        // The etcd member was lost. Resolving triggers a lookup, which finds another member.
        if (!isCreated) throw error;
      }
    },
  };
}

function entryOf(entry: unknown, prefix: string): Endpoint & { readonly key: Buffer } {
  const [name, value = ''] = [member(entry, 'key'), member(entry, 'value')];
  if (typeof name !== 'string' || typeof value !== 'string') throw unexpected();
  const key = Buffer.from(name, 'base64');
  const zone = Buffer.from(value, 'base64').toString();
  return { key, address: key.toString().slice(prefix.length + 1), zone: zone === '' ? null : zone };
}

function unexpected(): ThemisError {
  return malformed('etcd answers in an unexpected form; Themis needs etcd 3.4 or newer.');
}
