/** Bugs in how a node divides its resources and its event loop among clients. */
import type { PlantedBug } from './run-planted.ts';

const shares = 'src/network/resilience/client-shares.ts';
const resources = 'test/api/server/shared-resources.test.ts';
const slices = 'test/api/server/sliced-calls.test.ts';

export const shareBugs: readonly PlantedBug[] = [
  {
    name: 'the client that holds most may take the reserve',
    file: shares,
    find: `this.heldBy(client) <= left + bounds.reserve`,
    replace: `0 <= left + bounds.reserve`,
    test: resources,
    expects: 'a client that takes all leases leaves some to others',
  },
  {
    name: 'a relay does not name its client',
    file: 'src/network/session/node-server/served-relay.ts',
    find: `Buffer.from(guard.client ?? '')`,
    replace: `Buffer.from('')`,
    test: resources,
    expects: 'a client that takes all cursors leaves some to others',
  },
  {
    name: 'a stripe that is read again begins with bytes that were sent',
    file: 'src/network/session/server/striped-value.ts',
    find: `part.from + this.#answeredBytes`,
    replace: `part.from`,
    test: 'test/network/session/server/striped-value.test.ts',
    expects: 'stalled readers stay within the limit, and go on where they paused',
  },
  {
    name: 'each slice of a read judges expiry by its own time',
    file: 'src/cluster/replica/service/key-reads.ts',
    find: `[keys.slice(from, to), version, hasExpired]`,
    replace: `[keys.slice(from, to), version, store.reader.expiredBy(store.reader.wallMs)]`,
    test: slices,
    expects: 'all slices of a read see one version, and one time',
  },
  {
    name: 'a long write rests for the calls of its own connection',
    file: shares,
    find: `this.#shortCalls - ownShortCalls`,
    replace: `this.#shortCalls`,
    test: 'test/network/resilience/client-shares.test.ts',
    expects: 'a long write rests: not for its own calls',
  },
  {
    name: "a session's long write takes no rest",
    file: 'src/network/session/node-server/node-load.ts',
    find: `share.write<unknown>(bytes, `,
    replace: `share.write<unknown>(0, `,
    test: 'test/network/session/node-server/node-load.test.ts',
    expects: "a session's long write rests beside another session's read",
  },
];
