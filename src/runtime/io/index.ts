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
 * May import: base, config.
 */

export { alignedBytes } from './aligned-bytes.js';
export { alignedTimers } from './aligned-timers.js';
export type { BackgroundFiles } from './background-files.js';
export { backgroundFilesOver } from './background-files-memory.js';
export { nodeBackgroundFiles } from './background-files-node.js';
export {
  type ByteServer,
  type ByteSocket,
  encryptedBytesRead,
  type ServeBytes,
  serveSockets,
} from './byte-socket.js';
export {
  type Clock,
  heldPause,
  pause,
  type Runtime,
  type TimerHandle,
  type Timers,
  type Timing,
  within,
} from './clock.js';
export { machineMs, nodeClock } from './clock-node.js';
export {
  type ConnectionBounds,
  connectionBounds,
  connectionBoundsOf,
} from './connection-bounds.js';
export { hasDescriptors, withDescriptors } from './descriptors.js';
export { EventLoopHold, type EventLoopHoldDeps } from './event-loop-hold.js';
export { type FileLinks, hardLinks, symbolicLinks } from './file-links.js';
export { type FileLockCall, isLockedHere, lockFile } from './file-lock.js';
export type { FileHandle, FileSystem, OpenOptions, Space } from './file-system.js';
export { nodeFileSystem } from './file-system-node.js';
export { volatileFileSystem } from './file-system-volatile.js';
export { copyFolder, makeTemporaryFolder, removeFolder, shadowFolder } from './folder-copy.js';
export { giveToOwner } from './folder-owner.js';
export { folderBytes } from './folder-size.js';
export { answerCalls, callOwner } from './folder-socket.js';
export { type FrameListener, type FramePort, noListener } from './frame-port.js';
export { memoryFramePorts } from './frame-port-memory.js';
export { socketFramePort } from './frame-port-socket.js';
export { eagerDefer, globalTiming } from './global-time.js';
export {
  type DiskSpace,
  type HostMeter,
  loopWorkMeter,
  nodeHostMeter,
  type ProcessUse,
} from './host-meter.js';
export {
  type HttpApi,
  type HttpPages,
  type HttpReply,
  type HttpServer,
  serveHttpPages,
} from './http-pages.js';
export { isIgnoredName } from './ignored-names.js';
export type { InjectedDisk, InjectedFaults } from './injected-faults.js';
export { readJsonBody } from './json-body.js';
export { type JsonAccess, type JsonCalls, nodeJsonCalls } from './json-calls.js';
export { deadLink, makeFolder, makeWithParents, parentOf } from './make-folder.js';
export { claimFolder } from './name-lock.js';
export { type NameLookup, systemNames } from './name-lookup.js';
export { isNullDevice } from './null-device.js';
export { BucketObjects } from './object-bucket.js';
export { objectFolder, partialFolder } from './object-folder.js';
export { spooledObjects } from './object-spool.js';
export type { ObjectStore } from './object-store.js';
export { WatchedObjects } from './object-watch.js';
export { packageFolder, packageVersion } from './package-folder.js';
export { acceptsConnections } from './port-probe.js';
export type { Random, RandomStream } from './random.js';
export { seededRandom, systemRandom } from './random-seeded.js';
export { atEndOfTick, queueMicrotask, setImmediate } from './real-timers.js';
export { isOutage, maySucceed, retryDelayMs, retrying, throughOutages } from './retry.js';
export { RunDeadline, runTimers } from './run-deadline.js';
export { findProgram, type ProgramEnd, programAt, type RunProgram } from './run-program.js';
export { peerOf, SilentSockets } from './silent-sockets.js';
export { spaceOf, stateSpaceOf } from './state-space.js';
export { SystemError, type SystemErrorCode } from './system-error.js';
export {
  isTransient,
  systemFailure,
  type TransientCode,
  type TransientFailure,
  transientFailure,
  unlessRefused,
} from './system-failure.js';
export { holdProcess, nodeTimers } from './timers-node.js';
export {
  readDamaged,
  readSmallFile,
  readVectorWhole,
  readWhole,
  withFile,
  writeSmallFile,
  writeVectorWhole,
  writeWhole,
} from './transfer.js';
export type { Network, Transport } from './transport.js';
export { MemoryNetwork } from './transport-memory.js';
export { unchangedFiles } from './unchanged-files.js';
export { readingFrom, wholePath, whyNoThreads, workingFolder } from './whole-path.js';
