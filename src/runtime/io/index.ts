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

export { isDeno } from './deno.ts';
export { alignedBytes } from './files/aligned-bytes.ts';
export type { BackgroundFiles } from './files/background-files.ts';
export { backgroundFilesOver } from './files/background-files-memory.ts';
export { nodeBackgroundFiles, withHandle } from './files/background-files-node.ts';
export { hasDescriptors, withDescriptors } from './files/descriptors.ts';
export { type DiskLane, DiskMeter, type DiskTrouble, diskTroubleText } from './files/disk-meter.ts';
export { type FileLinks, hardLinks, symbolicLinks } from './files/file-links.ts';
export { type FileLockCall, isLockedHere, lockFile } from './files/file-lock.ts';
export type { FileHandle, FileSystem, Space, VectorWrite } from './files/file-system.ts';
export { nodeFileSystem, type WriteFilesCall } from './files/file-system-node.ts';
export { volatileFileSystem } from './files/file-system-volatile.ts';
export {
  copyFolder,
  makeScratchFolder,
  makeTemporaryFolder,
  removeFolder,
  removeScratchFolder,
  replaceByCopy,
  shadowFolder,
} from './files/folder-copy.ts';
export {
  type FolderMark,
  hasMark,
  hasOtherName,
  ifReachable,
  isElsewhere,
  isSameFolder,
  leadsElsewhere,
  markFolder,
} from './files/folder-mark.ts';
export { giveToOwner, otherUserOf } from './files/folder-owner.ts';
export { folderBytes } from './files/folder-size.ts';
export { isIgnoredName, linkOwnerName } from './files/ignored-names.ts';
export {
  deadLink,
  makeFolder,
  makeSyncedFolder,
  makeWithParents,
  parentOf,
} from './files/make-folder.ts';
export { moveAside } from './files/move-aside.ts';
export { readSample } from './files/read-sample.ts';
export { SpoolFile } from './files/spool-file.ts';
export { spaceOf, stateSpaceOf } from './files/state-space.ts';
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
} from './files/transfer.ts';
export { unchangedFiles } from './files/unchanged-files.ts';
export {
  canonicalPath,
  isWithin,
  pinnedIn,
  readingFrom,
  wholePath,
  whyNoThreads,
  workingFolder,
} from './files/whole-path.ts';
export { deletedPathIn, isWindows, whenReleased, withSlashes } from './files/windows-files.ts';
export { BucketObjects } from './objects/object-bucket.ts';
export { objectFolder, partialFolder } from './objects/object-folder.ts';
export { spooledObjects } from './objects/object-spool.ts';
export type { ObjectStore } from './objects/object-store.ts';
export { WatchedObjects } from './objects/object-watch.ts';
export {
  type DiskSpace,
  type HostMeter,
  loopWorkMeter,
  nodeHostMeter,
  type ProcessUse,
} from './process/host-meter.ts';
export type { InjectedDisk, InjectedFaults } from './process/injected-faults.ts';
export { isNullDevice } from './process/null-device.ts';
export { packageFolder, packageVersion } from './process/package-folder.ts';
export { requireNetwork, requireSyncs } from './process/permission-model.ts';
export { findProgram, type ProgramEnd, programAt, type RunProgram } from './process/run-program.ts';
export {
  type ByteServer,
  type ByteSocket,
  encryptedBytesRead,
  type ServeBytes,
  serveSockets,
} from './sockets/byte-socket.ts';
export {
  type ConnectionBounds,
  connectionBounds,
  connectionBoundsOf,
} from './sockets/connection-bounds.ts';
export { answerCalls, callOwner, removeSocketAtExit } from './sockets/folder-socket.ts';
export { type FramePort, noListener } from './sockets/frame-port.ts';
export { memoryFramePorts } from './sockets/frame-port-memory.ts';
export { socketFramePort } from './sockets/frame-port-socket.ts';
export {
  type HttpApi,
  type HttpPages,
  type HttpReply,
  type HttpServer,
  serveHttpPages,
} from './sockets/http-pages.ts';
export { readJsonBody } from './sockets/json-body.ts';
export { type JsonCalls, nodeJsonCalls } from './sockets/json-calls.ts';
export { listen } from './sockets/listen.ts';
export { claimFolder, type ReleaseClaim } from './sockets/name-lock.ts';
export { type NameLookup, systemNames } from './sockets/name-lookup.ts';
export { acceptsConnections } from './sockets/port-probe.ts';
export { peerOf, SilentSockets } from './sockets/silent-sockets.ts';
export type { Network, Transport } from './sockets/transport.ts';
export { MemoryNetwork } from './sockets/transport-memory.ts';
export { SystemError } from './system-error.ts';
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
} from './system-failure.ts';
export { alignedTimers } from './time/aligned-timers.ts';
export {
  type Clock,
  keepAlivePause,
  pause,
  type Runtime,
  type TimerHandle,
  type Timers,
  type Timing,
  within,
} from './time/clock.ts';
export { loopBusyMs, machineMs, nodeClock } from './time/clock-node.ts';
export { EventLoopRef } from './time/event-loop-ref.ts';
export { eagerDefer, globalTiming } from './time/global-time.ts';
export type { Random, RandomStream } from './time/random.ts';
export { seededRandom, systemRandom } from './time/random-seeded.ts';
export { atEndOfTick, queueMicrotask, setImmediate } from './time/real-timers.ts';
export { isOutage, maySucceed, retryDelayMs, retrying, throughOutages } from './time/retry.ts';
export { RunDeadline, runTimers } from './time/run-deadline.ts';
export { inSlices, type SlicePace, SliceTurns } from './time/slices.ts';
export { keepProcessAlive, nodeRuntime, nodeTimers } from './time/timers-node.ts';
