/** Calls to the arbiter of leases: both ends. Each is a shard, then JSON; 0 is a whole store. */

import type {
  LeaseAnswer,
  LeaseArbitration,
  LeaseRequest,
  LeaseStatus,
} from '../../protocols/leases/index.js';
import { ThemisError } from '../../runtime/base/index.js';
import { jsonBody } from '../../runtime/codec/index.js';
import type { Answered, Handlers } from '../frames/index.js';
import { methods } from './calls.js';

export function remoteArbiter(answered: Answered, shard: number): LeaseArbitration {
  // All requests are safe to repeat, so they are sent as reads.
  const call = <T>(method: number, argument: unknown): Promise<T> =>
    answered((caller) => {
      const body = caller.begin(method);
      body.varint(shard);
      body.rest(jsonBody(argument));
      return caller.read((answer) => answer?.json() as T);
    });
  return {
    ask: (request) => call<LeaseAnswer>(methods.lease, request),
    statusOf: (name) => call<LeaseStatus | null>(methods.leaseStatus, name),
  };
}

export function leaseHandlers(arbiterOf: (shard: number) => LeaseArbitration): Handlers {
  return {
    [methods.lease]: async (body) => {
      const [shard, request] = [body.varint(), body.json()];
      if (typeof request !== 'object' || request === null) {
        throw new ThemisError('THEMIS_MESSAGE_INVALID', 'A request for a lease is an object.');
      }
      return jsonBody(await arbiterOf(shard).ask(request as LeaseRequest));
    },
    [methods.leaseStatus]: async (body) => {
      const [shard, name] = [body.varint(), body.json()];
      return jsonBody(await arbiterOf(shard).statusOf(name as string));
    },
  };
}
