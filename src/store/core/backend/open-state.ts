/** The applied state of one log, as a plain store or a replica has opened it. */

import type { KeyValueStore, LiveSnapshots } from '../../../storage/state/index.js';
import type { StateClient } from '../apply/state-client.js';
import type { ComputeTarget } from './compute-tasks.js';

export interface OpenState {
  readonly setting: ComputeTarget;
  /** The folder of its LevelDB. A plain store moves to another one when it is rebuilt. */
  readonly path: string;
  /** The loop that applies committed records. */
  readonly client: StateClient;
  /** The handle that the main loop reads through. */
  readonly store: KeyValueStore;
  readonly liveSnapshots: LiveSnapshots;
}
