/** The thread that makes the file calls of archives in folders. */
export { runFolderThread as run } from '../src/runtime/pool/folder-thread.ts';
