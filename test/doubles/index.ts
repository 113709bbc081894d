/**
 * Test doubles in memory: file system, fault injector, LevelDB, clock and timers. They are
 * deterministic: the same calls and seeds give the same results.
 */

export { backgroundOn } from './background.js';
export { ManualClock } from './clock-memory.js';
export {
  crashPointOperations,
  type FaultRule,
  FaultyFileSystem,
  type FileCall,
  type FileOperation,
  fileOperations,
  InjectedError,
} from './file-system-faulty.js';
export { MemoryFileSystem } from './file-system-memory.js';
export { WindowsFileSystem } from './file-system-windows.js';
export { MemoryStores } from './key-value-store-memory.js';
export type { CrashChoice } from './memory-file.js';
export { memoryTimers } from './timers-memory.js';
