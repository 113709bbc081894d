/** Endpoints that nodes announced in etcd (etcd-announcement.ts), watched for changes. */
import { ThemisError } from '../base/index.js';
import { limits } from '../config/index.js';
import { type Endpoint, isReachable, type Resolver } from './endpoint.js';
import type { EtcdAddress } from './etcd-address.js';
import { type EtcdDeps, EtcdGateway, member, rangeBelow } from './etcd-gateway.js';

export function etcdResolver(deps: EtcdDeps, address: EtcdAddress): Resolver {
  const { prefix } = address;
  const gateway = new EtcdGateway(deps, address);
  const range = rangeBelow(prefix);
  let revision = 0;
  return {
    async resolve(signal) {
      const body = { ...range, limit: limits.endpointsMax };
      const answer = await gateway.call('/v3/kv/range', body, signal);
      revision = Number(member(member(answer, 'header'), 'revision'));
      const entries = member(answer, 'kvs') ?? [];
      if (!Number.isSafeInteger(revision) || !Array.isArray(entries)) throw unexpected();
      return entries.map((entry) => endpointOf(entry, prefix));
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
        // The member is lost: a lookup finds another one, which the next watch uses.
        if (!isCreated) throw error;
      }
    },
  };
}

function endpointOf(entry: unknown, prefix: string): Endpoint {
  const [key, value = ''] = [member(entry, 'key'), member(entry, 'value')];
  if (typeof key !== 'string' || typeof value !== 'string') throw unexpected();
  const address = Buffer.from(key, 'base64')
    .toString()
    .slice(prefix.length + 1);
  const zone = Buffer.from(value, 'base64').toString();
  if (isReachable(address)) return { address, zone: zone === '' ? null : zone };
  const message = `etcd lists ${JSON.stringify(address)} below ${prefix}, which is no host:port.`;
  throw new ThemisError('THEMIS_CONFIG_INVALID', message);
}

function unexpected(): ThemisError {
  const message = 'etcd answers in an unexpected form; Themis needs etcd 3.4 or newer.';
  return new ThemisError('THEMIS_MESSAGE_INVALID', message);
}
