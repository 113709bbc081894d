/** Bugs in the check of clients that are confined to sublevels. */
import type { PlantedBug } from './run-planted.js';

const calls = 'src/network/session/confined-calls.js';
const targets = 'src/network/session/confined-targets.js';
const test = 'test/network/confinement/hand-made-calls.test.js';

export const confinementBugs: readonly PlantedBug[] = [
  {
    name: 'a watch of gRPC reserves no memory for its answer',
    file: 'src/network/rpc/server/method.js',
    find: `await call.reserve(bytesOfAnswer(response));`,
    replace: ``,
    test: 'test/api/server/shared-resources.test.js',
    expects: 'one put for many watches is encoded once, and sent within the memory of answers',
  },
  {
    name: 'a node stores any reserved key of a client',
    file: 'src/network/session/client-writes.js',
    find: `!bytes.includes(reservedKeysStart)`,
    replace: `true`,
    test: 'test/simulation/nodes/careless-client.test.js',
    expects: 'junk under a reserved key is refused on every route, and the shards restart',
  },
  {
    name: 'a confined client is served a row that refuses it',
    file: calls,
    find: `rule === 'open' || rule === 'custom'`,
    replace: `rule === 'open' || rule === 'custom' || rule === 'refused'`,
    test,
    expects: 'ranges and keys beside the sublevel are refused',
  },
  {
    name: 'one bound inside a sublevel admits a range',
    file: targets,
    find: `lows.every(isInside)`,
    replace: `lows.some(isInside)`,
    test,
    expects: 'ranges and keys beside the sublevel are refused',
  },
  {
    name: 'a range without cursors skips the filter of a confined client',
    file: 'src/network/session/served-shard.js',
    find: `calls.sendable(whole.entries)`,
    replace: `whole.entries`,
    test,
    expects: 'no row that scans sends the key after the sublevel',
  },
  {
    name: 'a leader writes a key of another shard',
    file: 'src/cluster/replica/shards/shard-territory.js',
    find: `map.ownerOf(slot) !== shard`,
    replace: `false`,
    test,
    expects: 'a key or a lease is written in no shard but its own',
  },
  {
    name: 'a relay passes a confined client on as a node',
    file: 'src/network/session/served-node.js',
    find: `openPeer(node, guard.confined?.confinement.identity)`,
    replace: `openPeer(node)`,
    test,
    expects: 'ranges and keys beside the sublevel are refused',
  },
  {
    name: 'a confined client gets whole commands of the log',
    file: 'src/store/watch/change-page.js',
    find: `isKept(operationKey(command, at))`,
    replace: `true`,
    test,
    expects: 'the log shows no other key of a command',
  },
  {
    name: 'a confined client writes in any write session',
    file: calls,
    find: `this.#owners.isKnown(claim)`,
    replace: `true`,
    test,
    expects: "another client's write session",
  },
  {
    name: 'a confined client names any transaction',
    file: targets,
    find: `name.startsWith(owner) && `,
    replace: ``,
    test,
    expects: "another client's transactions cannot be named",
  },
  {
    name: 'a confined client names a large value in two writes',
    file: 'src/network/session/confined-namings.js',
    find: `known.write === write`,
    replace: `true`,
    test,
    expects: 'a large value is named by one write only',
  },
  {
    name: 'a part is accepted although its last write will be refused',
    file: 'src/store/core/store-shard.js',
    find: `checkPartLimits(operations);`,
    replace: ``,
    test,
    expects: 'a part whose last write would exceed a limit',
  },
  {
    name: 'a confined client reads any large value',
    file: calls,
    find: `key === undefined || !mayRead(confinement, key)`,
    replace: `key === undefined`,
    test,
    expects: "another client's large value",
  },
];
