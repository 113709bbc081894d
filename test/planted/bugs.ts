/** The bugs that are planted, each with the test that must catch it. Files are compiled ones. */
import { copyBugs } from './copy-bugs.js';
import { placeBugs } from './place-bugs.js';
import { readBugs } from './read-bugs.js';
import { repairBugs } from './repair-bugs.js';
import type { PlantedBug } from './run-planted.js';

const powerCuts = 'test/crash/engine-power-cuts.test.js';
const faults = 'test/crash/engine-faults.test.js';
const damage = 'test/crash/engine-damage.test.js';
const memory = 'test/store/core/backend/backend-memory.test.js';

const clientKills = 'test/crash/client-kills.test.js';
const deviceCrashes = 'test/crash/device-crashes.test.js';
const compaction = 'test/storage/device/compaction.test.js';

export const plantedBugs: readonly PlantedBug[] = [
  {
    name: 'a read of a fragment is never hedged',
    file: 'src/cluster/replica/values/stripe-gathering.js',
    find: `late.add(node);`,
    replace: `;`,
    test: 'test/simulation/nodes/sick-disk.test.js',
    expects: 'large values pass the hung device of a leader among 3 nodes',
  },
  {
    name: 'a repair that waits for a hung node holds the memory of reads',
    file: 'src/cluster/replica/values/cluster-values.js',
    find: `slab: this.#repairSlab,`,
    replace: `slab: this.#slab,`,
    test: 'test/simulation/nodes/sick-disk.test.js',
    expects: 'repairs that wait for a hung follower hold up no get, and its node may stop',
  },
  {
    name: 'a repeated join gets another incarnation',
    file: 'src/cluster/member/directory/directory-leader.js',
    find: `node.joinId === joinId`,
    replace: `false`,
    test: 'test/simulation/nodes/slow-disks.test.js',
    expects: 'a node is replaced beside syncs of up to 8000 ms',
  },
  {
    name: "a leader does not poll its log at a follower's answer",
    file: 'src/cluster/replica/driver/node-driver.js',
    find: `if (this.isRunning)
                log.poll();`,
    replace: ``,
    test: 'test/cluster/replica/driver/node-driver.test.js',
    expects: 'a leader with one follower commits at its answer',
  },
  {
    name: 'timeouts do not adapt to a slow host',
    file: 'src/protocols/consensus/adaptive-timeout.js',
    find: 'this.ms = Math.max(this.ms, Math.min(wantedMs, boundMs));',
    replace: '',
    test: 'test/simulation/nodes/slow-host.test.js',
    expects: 'throttling deposes a leader once at most',
  },
  {
    name: 'a leader goes on below a higher promise',
    file: 'src/protocols/consensus/paxos-group.js',
    find: `if (message.ballot > state.promised)
            this.#stepDown(message.ballot);`,
    replace: '',
    test: 'test/protocols/consensus/restart-everywhere.test.js',
    expects: 'disks are quick: 1 killed at every step, nothing lost, all back at once',
  },
  {
    name: 'the sync of a batch is skipped',
    file: 'src/storage/wal/log-writer.js',
    find: `if (this.#mode === 'fdatasync')\n            this.#handle.sync();`,
    replace: '',
    test: powerCuts,
    expects: 'the same where every batch is written and then synced',
  },
  {
    name: 'a put is acknowledged before it is written',
    file: 'src/store/core/commit/committer.js',
    find: `this.pending.add(at, index);
        return new Promise((resolve, reject) => this.#open.add(index, resolve, reject));`,
    replace: `this.pending.add(at, index);
        return Promise.resolve();`,
    test: powerCuts,
    expects: 'a power cut at a call loses nothing acknowledged',
  },
  {
    name: 'a batch is proposed in pieces',
    file: 'src/store/core/commit/committer.js',
    find: `return this.#waitWith(operations, bytes, number);
        const index = this.#propose(operations, bytes, offset, number);`,
    replace: `return this.#waitWith(operations, bytes, number);
        let index = 0;
        for (const operation of operations) {
            const length = operation.type === 'put' ? operation.value.length : 0;
            const piece = commandHeaderBytes + operationBytes(operation.key.length, length);
            index = this.#propose([operation], piece, this.#log.reserve(piece));
        }`,
    test: powerCuts,
    expects: 'a batch nearly as long as a segment',
  },
  {
    name: 'damage at the end of the log counts as a torn write',
    file: 'src/storage/wal/recovery-table.js',
    find: `[last, no, no, nonzero, no, data, 'unknown']`,
    replace: `[last, no, no, nonzero, no, data, 'torn']`,
    test: 'test/storage/wal/recovery-table.test.js',
    expects: 'nothing that may have been acknowledged is ever torn or the end',
  },
  {
    name: 'a log that was cut counts as one that ended',
    file: 'src/storage/wal/recovery-table.js',
    find: `[last, no, yes, anyRest, either, anything, 'unknown']`,
    replace: `[last, no, yes, anyRest, either, anything, 'torn']`,
    test: 'test/storage/wal/recovery.test.js',
    expects: 'a file cut short is damage',
  },
  {
    name: 'the folder is not synced after a segment got its name',
    file: 'src/storage/wal/log-writer.js',
    find: `this.#store.syncNames();`,
    replace: '',
    test: powerCuts,
    expects: 'a power cut at a call loses nothing acknowledged',
  },
  {
    name: 'names left by a killed process are not synced',
    file: 'src/storage/wal/recovery.js',
    find: `deps.fileSystem.syncDirectory(logDirectory(deps.directory));`,
    replace: '',
    test: powerCuts,
    expects: 'a power cut at a call loses nothing acknowledged',
  },
  {
    name: 'the applied index is written in a batch of its own',
    file: 'src/storage/state/apply/applier.js',
    find: `gathering.batch.put(metaKey, meta);`,
    replace: `const own = this.#store.batch();
            own.put(metaKey, meta);
            await before;
            await this.#store.write(own, { sync: false });`,
    test: damage,
    expects: 'batches that the state had not synced come back from the log',
  },
  {
    name: 'a command that finds the batch of the state full is skipped',
    file: 'src/storage/state/apply/applier.js',
    find: `if (!this.#hasRoom(memory, count, length))`,
    replace: `if (!this.#hasRoom(memory, count, length) && (this.#appendedIndex = index))`,
    test: 'test/storage/state/apply/applier.test.js',
    expects: 'a command that finds the batch full is applied when it comes again',
  },
  {
    name: 'the log is truncated beyond the older snapshot',
    file: 'src/store/core/upkeep/checkpoint.js',
    find: `this.#snapshots[kept - 1]?.index`,
    replace: `this.#snapshots[0]?.index`,
    test: damage,
    expects: 'a damaged newest snapshot is replaced',
  },
  {
    name: 'a retired segment is used again without zeros',
    file: 'src/storage/wal/segment-preallocator.js',
    find: `writeWhole(filling.handle, zeros, length, filling.offset);`,
    replace: `if (filling.handle.size() < filling.offset + length)
            writeWhole(filling.handle, zeros, length, filling.offset);`,
    test: 'test/storage/wal/segment-store.test.js',
    expects: 'a recycled segment is zero again before it is used',
  },
  {
    name: 'recovery skips a segment with a record that is not applied',
    file: 'src/storage/wal/recovery-start.js',
    find: `index > applied.index ||`,
    replace: `index > applied.index + 2 ||`,
    test: 'test/storage/wal/recovery-start.test.js',
    expects: 'the scan begins at the segment of the applied record',
  },
  {
    name: 'a segment that is reused during its check counts as damaged',
    file: 'src/storage/wal/segment-check.js',
    find: `return isGone() ? { kind: 'gone' } : check;`,
    replace: `return check;`,
    test: 'test/storage/wal/segment-check.test.js',
    expects: 'a segment that is retired and reused at any call of the check is gone',
  },
  {
    name: 'the history stays when the log is cut',
    file: 'src/storage/wal/recovery.js',
    find: `if (stop.end.kind === 'cut')
        store.dropHistory();`,
    replace: '',
    test: 'test/storage/wal/segment-history.test.js',
    expects: 'a log that is cut or begins anew has no history',
  },
  {
    name: 'a compressed segment gets its name before it is synced',
    file: 'src/storage/wal/preparation.js',
    find: `if (isWhole)
            target.sync();`,
    replace: '',
    test: 'test/storage/wal/compressed-segment.test.js',
    expects: 'a power cut at any call keeps every record, and the next open no copy',
  },
  {
    name: 'a retired segment is recycled before its new name is durable',
    file: 'src/storage/wal/segment-history.js',
    find: `changes.add({ kind: 'syncDirectory', path: folder });`,
    replace: '',
    test: 'test/storage/wal/file-changes.test.js',
    expects: 'a power cut loses nothing, however late the other threads are',
  },
  {
    name: 'room of the ring is used before the state has applied it',
    file: 'src/storage/wal/ring.js',
    find: `if (unitsBetween(this.#tail, this.#head) + skipped + needed > this.#units)`,
    replace: `if (needed > this.#units)`,
    test: memory,
    expects: 'the room of a write is used again only when the state has applied it',
  },
  {
    name: 'a read sees writes that are not acknowledged',
    file: 'src/store/core/shard/store.js',
    find: `getSync(key, version = this.#deps.log.committedIndex)`,
    replace: `getSync(key, version = this.#deps.log.proposedIndex)`,
    test: memory,
    expects: 'a read does not see a write before it is acknowledged',
  },
  {
    name: 'the chain between records is not looked at',
    file: 'src/storage/wal/batch-checker.js',
    find: `if (words[word + (recordOffsets.chain >>> 2)] !== chain)`,
    replace: `if (chain === null)`,
    test: 'test/storage/wal/batch-checker.test.js',
    expects: 'records in another order break the chain',
  },
  ...placeBugs,
  ...copyBugs,
  ...readBugs,
  ...repairBugs,
  {
    name: 'a batch whose write failed is published as durable',
    file: 'src/storage/wal/log-loop.js',
    find: `this.fail();
            throw error;`,
    replace: `this.#publish(this.#published());
            this.fail();
            throw error;`,
    test: faults,
    expects: 'after a call failed with EIO',
  },
  {
    name: 'a snapshot is named before it is synced',
    file: 'src/storage/wal/snapshot-writer.js',
    find: `file.sync();`,
    replace: '',
    test: 'test/storage/wal/snapshot-writer.test.js',
    expects: 'a crash at any call leaves the old snapshot',
  },
  {
    name: 'a migration makes its next change before the last one is durable',
    file: 'src/runtime/io/files/transfer.js',
    find: 'fileSystem.syncDirectory(dirname(path));',
    replace: '',
    test: 'test/crash/migrations.test.js',
    expects: 'after a power cut at any call',
  },
  {
    name: 'all copies of the superblock are written at once',
    file: 'src/storage/wal/superblock.js',
    find: `if (!create)
            file.sync();`,
    replace: '',
    test: 'test/storage/wal/superblock.test.js',
    expects: 'a crash at any step of a write',
  },
  {
    name: 'history is dropped while a snapshot reads it',
    file: 'src/storage/state/apply/applier-history.js',
    find: `const isKept = someVersionIn(live, version, until);`,
    replace: `const isKept = until < 0;`,
    test: 'test/storage/state/apply/applier-history.test.js',
    expects: 'history is kept only for the versions that snapshots read',
  },
  {
    name: 'the folder is not locked',
    file: 'src/store/core/plain/open-store.js',
    find: `undo.add(await backend.lock(directory).catch((error) => adviseSharing(error, options)));`,
    replace: '',
    test: memory,
    expects: 'a folder that is open is refused',
  },
  {
    name: 'a large value is acknowledged when it could just be read',
    file: 'src/storage/blob/stripe-write.js',
    find: `const least = code.data + code.spare;
        if (this.#durable >= least)`,
    replace: `const least = code.data;
        if (this.#durable >= least)`,
    test: 'test/storage/blob/stripe-write.test.js',
    expects: 'as many as there are data fragments are not enough',
  },
  {
    name: 'a fragment is believed by its own digest',
    file: 'src/storage/device/judge-fragment.js',
    find: `if (header.digest !== expected.digest)`,
    replace: `if (header.digest === null)`,
    test: 'test/storage/blob/blob-store.test.js',
    expects: 'the digest of the manifest decides',
  },
  {
    name: 'the zeros behind a value are left out',
    file: 'src/storage/blob/encode-stripes.js',
    find: `padStripe(slab.bytes, stripe, bytes, stride);`,
    replace: '',
    test: 'test/storage/blob/encode-stripes.test.js',
    expects: 'what the memory held before does not show',
  },
  {
    name: 'memory is used again before the last device has read it',
    file: 'src/storage/blob/stripe-write.js',
    find: `if (this.#pending === 0)
            this.#listener.answered(this);`,
    replace: `const least = this.shape.code.data + this.shape.code.spare;
        if (this.#durable === least || (this.#pending === 0 && this.#durable < least))
            this.#listener.answered(this);`,
    test: 'test/storage/blob/blob-writer.test.js',
    expects: 'memory is not used again while a device still reads it',
  },
  {
    name: 'the collector takes what is being written for garbage',
    file: 'src/storage/blob/blob-store.js',
    find: `if (blob >= this.#firstBlob || isNamed(blob))`,
    replace: `if (isNamed(blob))`,
    test: 'test/storage/blob/blob-store.test.js',
    expects: 'garbage is collected by proof',
  },
  {
    name: 'what a slow device writes for an abandoned value stays',
    file: 'src/storage/blob/blob-writer.js',
    find: `if (this.#state === 'failed' || this.#state === 'abandoned')
            this.#deleteFragments();
        this.#hasEnded`,
    replace: 'this.#hasEnded',
    test: 'test/storage/blob/blob-writer.test.js',
    expects: 'what a slow device writes after the value failed',
  },
  {
    name: 'two fragments of a stripe share a device',
    file: 'src/storage/blob/fragment-placement.js',
    find: `zone[(start + round) % zone.length]`,
    replace: `zone[(start + (round >> 1)) % zone.length]`,
    test: 'test/storage/blob/fragment-placement.test.js',
    expects: 'fragments lie on distinct usable devices',
  },
  {
    name: 'an outdated copy of the data folder owns the devices',
    file: 'src/storage/device/owner-verdict.js',
    find: `if (sequence > 0 && sequence < record.sequence)`,
    replace: `if (false)`,
    test: 'test/storage/device/device-ownership.test.js',
    expects: 'a rollback to a snapshot of the open store is refused',
  },
  {
    name: 'a copy beside its original owns the devices',
    file: 'src/storage/device/owner-verdict.js',
    find: `if (isShared && usesDevice(files, owner, device, record))`,
    replace: `if (false)`,
    test: 'test/storage/device/device-ownership.test.js',
    expects: 'a snapshot beside its original is refused',
  },
  {
    name: 'a device gets its sequence before the table',
    file: 'src/storage/device/device-ownership.js',
    find: `if ((await table) !== null)`,
    replace: `if (false)`,
    test: 'test/storage/device/device-ownership.test.js',
    expects: 'no power cut in an open or a close locks the owner out',
  },
  {
    name: 'a group of fragments is acknowledged before it is synced',
    file: 'src/storage/device/volume-writer.js',
    find: `if (!isDirect)
                handle.sync();`,
    replace: '',
    test: 'test/storage/device/volume-writer.test.js',
    expects: 'a group is one write, durable when it returns',
  },
  {
    name: 'a fragment is acknowledged while its group is written',
    file: 'src/storage/device/append-queue.js',
    find: `const written = await this.#deps.call.run('append', {`,
    replace: `for (const { done } of group.splice(0))
            done(null);
        const written = await this.#deps.call.run('append', {`,
    test: deviceCrashes,
    expects: 'a power cut at a call loses no fragment that was acknowledged',
  },
  {
    name: 'copies are not read back before the volume is freed',
    file: 'src/storage/device/volume-writer.js',
    find: `this.#verifyCopies(memory, position, copies);`,
    replace: '',
    test: compaction,
    expects: 'nothing is freed before its copy was read back and verified',
  },
  {
    name: 'compaction frees a volume although a fragment in it was not copied',
    file: 'src/storage/device/compaction.js',
    find: `if (volume.isSealed && volume.fragments === 0)`,
    replace: `const { device, index, book } = this.#deps;
            const left = index.rowsOf(device, volume.number);
            for (let row = 0; row < listLength(left); row++) {
                const { offset, bytes, ...name } = listedFragment(left, row);
                index.remove(name, { device, volume: volume.number, offset });
                book.removed(volume.number, bytes);
            }
            if (volume.isSealed)`,
    test: compaction,
    expects: 'a damaged fragment is told, not copied, and its volume held',
  },
  {
    name: 'compaction leaves out the newest fragment of a volume',
    file: 'src/storage/device/compaction.js',
    find: `const rows = index.rowsOf(device, volume.number);`,
    replace: `const all = index.rowsOf(device, volume.number);
        const rows = all.slice(0, -listRowWords);
        const newest = listedFragment(all, listLength(all) - 1);
        index.remove(newest, { device, volume: volume.number, offset: newest.offset });
        this.#deps.book.removed(volume.number, newest.bytes);`,
    test: compaction,
    expects: 'what lives in a volume that is half dead is moved, and found again',
  },
  {
    name: 'the volume that a fragment was written to is not compared',
    file: 'src/storage/device/volume-scan.js',
    find: `|| decoded.header.volume !== deps.number`,
    replace: '',
    test: 'test/storage/device/volume-scan.test.js',
    expects: 'fragments of another volume or cluster do not count',
  },
  {
    name: 'an index is kept while its volume is written again',
    file: 'src/storage/device/append-queue.js',
    find: `this.#isIndexed = true;`,
    replace: `this.#isIndexed = false;`,
    test: 'test/storage/device/append-queue.test.js',
    expects: 'the index of a volume goes before the volume is written again',
  },
  {
    name: 'a volume is written again after a write to it failed',
    file: 'src/storage/device/append-queue.js',
    find: `const volume = book.seal();`,
    replace: `const volume = book.current;`,
    test: 'test/storage/device/append-queue.test.js',
    expects: 'a failed write is told to its group, seals the volume',
  },
  {
    name: 'a write to a file that lost its name counts',
    file: 'src/storage/device/volume-writer.js',
    find: `if (!handle.isNamed())`,
    replace: `if (handle === null)`,
    test: 'test/storage/device/volume-writer.test.js',
    expects: 'a write to a file whose name was removed meanwhile is no write',
  },
  {
    name: 'a fragment is believed for its name, whatever its digest',
    file: 'src/storage/device/judge-fragment.js',
    find: `if (header.digest !== expected.digest) {`,
    replace: `if (header.digest !== expected.digest && header.stripe < 0) {`,
    test: 'test/storage/device/fragment-reader.test.js',
    expects: 'something else that is sound is absence, not damage',
  },
  {
    name: 'repair lets go of the old copy before the new one was read back',
    file: 'src/storage/blob/blob-repair.js',
    find: `const defect = await value.verify(name, staying);`,
    replace: `await Promise.all(surplus.map((copy) => value.drop(name, copy)));
        const defect = await value.verify(name, staying);`,
    test: 'test/storage/blob/blob-repair.test.js',
    expects: 'the old copy stays when the new one does not read back',
  },
  {
    name: 'what was rebuilt is not compared with the manifest',
    file: 'src/storage/blob/rebuild-stripes.js',
    find: `if (digest !== digests[number])`,
    replace: `if (digest === undefined)`,
    test: 'test/storage/blob/rebuild-stripes.test.js',
    expects: 'what does not come out as the manifest names it is refused',
  },
  {
    name: 'fragments on a failed device count as being there',
    file: 'src/storage/blob/device-fragment-hosts.js',
    find: `device === undefined || device.state === 'failed'`,
    replace: `device === undefined`,
    test: 'test/storage/blob/blob-repair.test.js',
    expects: 'a device that is rebuilding comes first, then the emptiest; a failed one never',
  },
  {
    name: 'a missing device counts as healthy',
    file: 'src/storage/blob/shard-health-report.js',
    find: `facts.spares.length === 0 && !facts.isDeviceUnhealthy`,
    replace: `facts.spares.length === 0`,
    test: 'test/crash/repair-troubles.test.js',
    expects: 'a device that fails while nothing is stored is not healthy',
  },
  {
    name: 'those with the most redundancy are repaired first',
    file: 'src/storage/blob/repair-queue.js',
    find: `return a.rank - b.rank;`,
    replace: `return b.rank - a.rank;`,
    test: 'test/storage/blob/repair-queue.test.js',
    expects: 'what can lose least is first',
  },
  {
    name: 'a failed device is let go when a spare takes its place',
    file: 'src/storage/blob/hot-spare.js',
    find: `devices.setRole(spare.number, 'active');`,
    replace: `void devices.removeDevice(number);
        devices.setRole(spare.number, 'active');`,
    test: 'test/crash/repair-troubles.test.js',
    expects: 'devices that were away and come back lose nothing',
  },
  {
    name: 'a survey that failed leaves what was known before',
    file: 'src/storage/blob/shard-repair.js',
    find: `            this.#counts = null;`,
    replace: '',
    test: 'test/crash/repair-troubles.test.js',
    expects: 'a catalog that fails with',
  },
  {
    name: 'a copy too many goes before the one that stays was read',
    file: 'src/storage/blob/blob-repair.js',
    find: `if (defect !== null) {`,
    replace: `if (defect !== null && kept === null) {`,
    test: 'test/storage/blob/blob-repair.test.js',
    expects: 'when the copy that stays does not read, none is deleted',
  },
  {
    name: 'a fragment that was moved while it was read counts as damaged',
    file: 'src/storage/blob/device-fragment-hosts.js',
    find: `return path === read?.path && offset === read.offset;`,
    replace: `return path !== null && offset >= 0;`,
    test: 'test/storage/blob/blob-repair.test.js',
    expects: 'a fragment that was moved or deleted while it was read is no damage',
  },
  {
    name: 'a scrub gives every stripe of a step the findings of the first',
    file: 'src/storage/blob/scrub-stripe.js',
    find: `checks.splice(0, fragments.length)`,
    replace: `checks.slice(0, fragments.length)`,
    test: 'test/storage/blob/scrub-batches.test.js',
    expects: 'a scrub repairs every value of its batches, and counts each once',
  },
  {
    name: 'a read sees what is not committed yet',
    file: 'src/store/core/shard/store.js',
    find: 'this.reader.getString(key, version)',
    replace: 'this.reader.getString(key, version + 1000)',
    test: clientKills,
    expects: 'clients over',
  },
  {
    name: 'a node without its files is the member that it was',
    file: 'src/cluster/member/directory/directory-leader.js',
    find: 'Math.max(...used) + 1',
    replace: 'Math.max(...used)',
    test: 'test/cluster/member/directory/directory-leader.test.js',
    expects: 'an empty folder joins as the member at its address',
  },
  {
    name: 'a synchronous read lags behind what is committed',
    file: 'src/store/core/shard/store.js',
    find: `getSync(key, version = this.#deps.log.committedIndex) {`,
    replace: `getSync(key, version = Math.max(0, this.#deps.log.committedIndex - 3)) {`,
    test: clientKills,
    expects: 'clients over',
  },
  {
    name: 'a write is acknowledged before the log has it',
    file: 'src/store/core/commit/committer.js',
    find: `return this.#waitWith(operations, bytes, number);
        const index = this.#propose(operations, bytes, offset, number);`,
    replace: `return this.#waitWith(operations, bytes, number);
        const index = this.#propose(operations, bytes, offset, number);
        if (operations.length === 1) return Promise.resolve();`,
    test: clientKills,
    expects: 'clients over',
  },
  {
    name: 'a new leader serves before its state has all that is committed',
    file: 'src/cluster/replica/shard/open-replica.js',
    find: 'await state.client.tryToApply(committedIndex);',
    replace: 'true;',
    test: 'test/cluster/replica/repair/state-failures.test.js',
    expects: 'a new leader serves only when',
  },
  {
    name: 'a new leader forgets the gate of a restore',
    file: 'src/cluster/replica/shard/shard-territory.js',
    find: 'committer.restoreGates = gates;',
    replace: 'committer.restoreGates = new Set();',
    test: 'test/store/backup/fill-store.test.js',
    expects: 'a restore undoes no write',
  },
  {
    name: 'a deposed leader keeps in its ring what was not committed',
    file: 'src/cluster/replica/apply/shard-log.js',
    find: 'this.#ring.rewind(this.#committedPosition);',
    replace: '',
    test: 'test/cluster/replica/apply/shard-log.test.js',
    expects: 'lost leadership takes the ring back',
  },
  {
    name: 'a write that is in the log is written again',
    file: 'src/cluster/replica/shard/write-sessions.js',
    find: `if (sequence <= attached.sequence)
            return attached.written;
        if (after !== attached.sequence)`,
    replace: `if (after > attached.sequence)`,
    test: 'test/cluster/replica/shard/write-sessions.test.js',
    expects: 'a number that is in the log is answered with it',
  },
  {
    name: 'a write is applied twice after a change of leaders',
    file: 'src/cluster/replica/shard/write-sessions.js',
    find: `const session = this.#table.get(client);
        if`,
    replace: `const known = this.#table.get(client);
        const session = known && { sequence: 0 };
        if`,
    test: 'test/cluster/replica/service/replica-service.test.js',
    expects: 'a session goes on at the next leader, which knows what was written',
  },
  {
    name: 'a replica serves a state that a quorum does not have',
    file: 'src/cluster/replica/host/shard-host.js',
    find: `this.#failure.diverged(index);
        this.#stopServing();`,
    replace: '',
    test: 'test/cluster/replica/apply/replica-snapshots.test.js',
    expects: 'a record that LevelDB lost is back',
  },
  {
    name: 'replicas are compared by a scan alone',
    file: 'src/storage/state/range-digest.js',
    find: 'isMisread ||= differs;',
    replace: '',
    test: 'test/cluster/member/compare/replica-comparisons.test.js',
    expects: 'a get that gives an older value',
  },
  {
    name: 'a replica is rebuilt from another that is wrong, too',
    file: 'src/cluster/member/compare/comparison-pass.js',
    find: 'spare < 0 ? [] :',
    replace: 'false ? [] :',
    test: 'test/cluster/member/compare/replica-comparisons.test.js',
    expects: 'two nodes that are wrong at different keys',
  },
  {
    name: 'a replica that was not compared counts as equal',
    file: 'src/cluster/member/compare/comparison-pass.js',
    find: 'uncompared.length > 0 ?',
    replace: 'false ?',
    test: 'test/cluster/member/compare/replica-comparisons.test.js',
    expects: 'a node that is down is not called equal',
  },
  {
    name: 'reads do not ask whether the leader leads still',
    file: 'src/cluster/replica/service/replica-service.js',
    find: `await replica.confirm();
            if (!replica.barriers.isCommitting(`,
    replace: 'if (!replica.barriers.isCommitting(',
    test: 'test/cluster/replica/service/replica-service.test.js',
    expects: 'a read asks the leader whether it leads still',
  },
  {
    name: 'a cursor goes on behind the entries of a failed read',
    file: 'src/store/scans/pinned-cursor.js',
    find: 'this.#failure = { error };',
    replace: '',
    test: 'test/store/scans/pinned-cursor.test.js',
    expects: 'of a shard fails, and so do all reads until a seek',
  },
];
