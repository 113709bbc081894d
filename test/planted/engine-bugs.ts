/**
 * Bugs of the engine around its replicas that the simulator must find in its profile `engine`: of
 * states, routes, snapshots on their way to members, and of what makes a folder a member.
 */
import type { SimulatedBug } from './find-by-seeds.ts';

/** Replaces `find` with `replace` in `file`. */
function bug(name: string, file: string, find: string, replace: string): SimulatedBug {
  return { name, profile: 'engine', edits: [{ file, find, replace }] };
}

const baseInMemory = {
  file: 'src/protocols/consensus/group-state.ts',
  find: 'recovered.storedBase ?? this.log.base',
  replace: 'this.log.base',
};

export const engineBugs: readonly SimulatedBug[] = [
  {
    name: 'a restart frees the log after a snapshot',
    profile: 'restarts',
    edits: [baseInMemory],
  },
  {
    name: 'a restart frees the log after a snapshot, and no assertion notices',
    profile: 'restarts',
    edits: [
      baseInMemory,
      {
        file: 'src/cluster/replica/driver/node-driver.ts',
        find: 'driven.continuesSnapshot',
        replace: 'true',
      },
    ],
  },
  bug(
    'a new pending operation unlinks the older operations of its bucket',
    'src/storage/state/apply/pending-index.ts',
    'this.#older[slot] = this.#heads[bucket] as number;',
    'this.#older[slot] = none;',
  ),
  bug(
    'yesterday’s files are taken for those of today',
    'src/cluster/member/directory/handshake.ts',
    `if (start !== undefined && isOlderStart(self, start))`,
    `if (false)`,
  ),
  bug(
    'a write that the next leader does not have is taken for written',
    'src/cluster/router/routes/session-writer.ts',
    `if (write.sequence !== 0 && write.sequence <= newest)`,
    `if (write.sequence !== 0 && write.sequence <= newest + 1)`,
  ),
  {
    name: 'a split does not copy what was written until the slots were closed',
    // Only this profile splits shards.
    profile: 'nodes',
    edits: [
      {
        file: 'src/cluster/member/directory/slot-mover.ts',
        find: 'await this.#copyRest(from, to, slots, { upTo, last });',
        replace: '',
      },
    ],
  },
  bug(
    'a snapshot is said to be in use before it is',
    'src/cluster/replica/repair/snapshot-receiver.ts',
    `if (index <= heldIndex())`,
    `if (index <= heldIndex() || bytes.length > 0)`,
  ),
  bug(
    'a state is left as it is when a snapshot is installed',
    'src/cluster/replica/host/shard-host.ts',
    `this.#prepared = await prepare(backend, setting, logStart);`,
    ``,
  ),
  bug(
    'a follower applies a command as if it were empty',
    'src/cluster/replica/apply/shard-log.ts',
    `const isCommand = kind === entryKinds.command;`,
    `const isCommand = kind === entryKinds.command && (this.#ballot !== 0 || index % 40 > 0);`,
  ),
];
