/**
 * io: every side effect behind an interface.
 *
 *   interface        real                 in memory
 *   FileSystem       nodeFileSystem       volatileFileSystem, test/doubles
 *   BackgroundFiles  nodeBackgroundFiles  backgroundFilesOver (any FileSystem)
 *   Clock            nodeClock            globalTiming, test/doubles
 *   Timers           nodeTimers           globalTiming, test/doubles
 *   Random           systemRandom         seededRandom
 *   Transport        (gRPC)               MemoryNetwork
 *   FramePort        socketFramePort      memoryFramePorts
 *   ByteSocket       Socket of node:net   (simulations)
 *
 * Invariants:
 * - Nothing outside this folder calls Date.now, Math.random, setTimeout, process.hrtime or fs.
 * - All implementations of an interface pass the same contract suite (test/contract).
 * - Errors carry the system's `code`.
 *
 * Subfolders: time (with random numbers), files, sockets, objects (folders and buckets), process.
 */

export { isDeno } from './deno.js';
export { alignedBytes } from './files/aligned-bytes.js';
export type { BackgroundFiles } from './files/background-files.js';
export { backgroundFilesOver } from './files/background-files-memory.js';
export { nodeBackgroundFiles, withHandle } from './files/background-files-node.js';
export { hasDescriptors, withDescriptors } from './files/descriptors.js';
export { type DiskLane, DiskMeter, type DiskTrouble, diskTroubleText } from './files/disk-meter.js';
export { type FileLinks, hardLinks, symbolicLinks } from './files/file-links.js';
export { type FileLockCall, isLockedHere, lockFile } from './files/file-lock.js';
export type { FileHandle, FileSystem, Space } from './files/file-system.js';
export { nodeFileSystem } from './files/file-system-node.js';
export { volatileFileSystem } from './files/file-system-volatile.js';
export {
  copyFolder,
  makeScratchFolder,
  makeTemporaryFolder,
  removeFolder,
  removeScratchFolder,
  replaceByCopy,
  shadowFolder,
} from './files/folder-copy.js';
export {
  type FolderMark,
  hasMark,
  hasOtherName,
  ifReachable,
  isElsewhere,
  isSameFolder,
  leadsElsewhere,
  markFolder,
} from './files/folder-mark.js';
export { giveToOwner, otherUserOf } from './files/folder-owner.js';
export { folderBytes } from './files/folder-size.js';
export { isIgnoredName, linkOwnerName } from './files/ignored-names.js';
export {
  deadLink,
  makeFolder,
  makeSyncedFolder,
  makeWithParents,
  parentOf,
} from './files/make-folder.js';
export { moveAside } from './files/move-aside.js';
export { readSample } from './files/read-sample.js';
export { SpoolFile } from './files/spool-file.js';
export { spaceOf, stateSpaceOf } from './files/state-space.js';
export {
  appender,
  readDamaged,
  readSmallFile,
  readVectorWhole,
  readWhole,
  replaceSmallFile,
  withFile,
  writeSmallFile,
  writeVectorWhole,
  writeWhole,
} from './files/transfer.js';
export { unchangedFiles } from './files/unchanged-files.js';
export {
  canonicalPath,
  isWithin,
  pinnedIn,
  readingFrom,
  wholePath,
  whyNoThreads,
  workingFolder,
} from './files/whole-path.js';
export { deletedPathIn, isWindows, whenReleased, withSlashes } from './files/windows-files.js';
export { BucketObjects } from './objects/object-bucket.js';
export { objectFolder, partialFolder } from './objects/object-folder.js';
export { spooledObjects } from './objects/object-spool.js';
export type { ObjectStore } from './objects/object-store.js';
export { WatchedObjects } from './objects/object-watch.js';
export {
  type DiskSpace,
  type HostMeter,
  loopWorkMeter,
  nodeHostMeter,
  type ProcessUse,
} from './process/host-meter.js';
export type { InjectedDisk, InjectedFaults } from './process/injected-faults.js';
export { isNullDevice } from './process/null-device.js';
export { packageFolder, packageVersion } from './process/package-folder.js';
export { requireNetwork, requireSyncs } from './process/permission-model.js';
export { findProgram, type ProgramEnd, programAt, type RunProgram } from './process/run-program.js';
export {
  type ByteServer,
  type ByteSocket,
  encryptedBytesRead,
  type ServeBytes,
  serveSockets,
} from './sockets/byte-socket.js';
export {
  type ConnectionBounds,
  connectionBounds,
  connectionBoundsOf,
} from './sockets/connection-bounds.js';
export { answerCalls, callOwner, removeSocketAtExit } from './sockets/folder-socket.js';
export { type FramePort, noListener } from './sockets/frame-port.js';
export { memoryFramePorts } from './sockets/frame-port-memory.js';
export { socketFramePort } from './sockets/frame-port-socket.js';
export {
  type HttpApi,
  type HttpPages,
  type HttpReply,
  type HttpServer,
  serveHttpPages,
} from './sockets/http-pages.js';
export { readJsonBody } from './sockets/json-body.js';
export { type JsonCalls, nodeJsonCalls } from './sockets/json-calls.js';
export { listen } from './sockets/listen.js';
export { claimFolder, type ReleaseClaim } from './sockets/name-lock.js';
export { type NameLookup, systemNames } from './sockets/name-lookup.js';
export { acceptsConnections } from './sockets/port-probe.js';
export { peerOf, SilentSockets } from './sockets/silent-sockets.js';
export type { Network, Transport } from './sockets/transport.js';
export { MemoryNetwork } from './sockets/transport-memory.js';
export { SystemError } from './system-error.js';
export {
  coded,
  isTransient,
  systemFailure,
  type TransientCode,
  type TransientFailure,
  transientCodes,
  transientFailure,
  unlessRefused,
  unlessRejected,
} from './system-failure.js';
export { alignedTimers } from './time/aligned-timers.js';
export {
  type Clock,
  keepAlivePause,
  pause,
  type Runtime,
  type TimerHandle,
  type Timers,
  type Timing,
  within,
} from './time/clock.js';
export { loopBusyMs, machineMs, nodeClock } from './time/clock-node.js';
export { EventLoopRef } from './time/event-loop-ref.js';
export { eagerDefer, globalTiming } from './time/global-time.js';
export type { Random, RandomStream } from './time/random.js';
export { seededRandom, systemRandom } from './time/random-seeded.js';
export { atEndOfTick, queueMicrotask, setImmediate } from './time/real-timers.js';
export { isOutage, maySucceed, retryDelayMs, retrying, throughOutages } from './time/retry.js';
export { RunDeadline, runTimers } from './time/run-deadline.js';
export { inSlices, type SlicePace, SliceTurns } from './time/slices.js';
export { keepProcessAlive, nodeRuntime, nodeTimers } from './time/timers-node.js';
