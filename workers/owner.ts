/** The owner thread: runs the store of a shared folder, and serves all its handles. */
export { runOwnerThread as run } from '../src/api/database/shared-owner.ts';
