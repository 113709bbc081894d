/**
 * Test doubles in memory: file system, fault injector, LevelDB, clock and timers. They are
 * deterministic: the same calls and seeds give the same results.
 */

export { backgroundOn } from './background.ts';
export { ManualClock } from './clock-memory.ts';
export {
  crashPointOperations,
  type FaultRule,
  FaultyFileSystem,
  type FileCall,
  type FileOperation,
  fileOperations,
  InjectedError,
} from './file-system-faulty.ts';
export { MemoryFileSystem } from './file-system-memory.ts';
export { WindowsFileSystem } from './file-system-windows.ts';
export { MemoryStores } from './key-value-store-memory.ts';
export type { CrashChoice } from './memory-file.ts';
export { memoryTimers } from './timers-memory.ts';
