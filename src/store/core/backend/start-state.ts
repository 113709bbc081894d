/** Starts the loop of a state, and starts it again on another LevelDB when its own has failed. */
import type { DiskLane } from '../../../runtime/io/index.ts';
import type { StateControl } from '../../../storage/state/index.ts';
import {
  type RestartState,
  StateClient,
  type StateDriver,
  type StateListener,
} from '../apply/state-client.ts';
import type { StateServe } from '../apply/state-service.ts';
import type { RenewState } from './backend.ts';

/** Without `renew` the state ends when its LevelDB fails. */
export async function startState(
  serve: StateServe,
  control: StateControl,
  start: (serve: StateServe) => Promise<StateDriver>,
  listener: StateListener,
  renew?: RenewState,
  lane?: DiskLane,
): Promise<StateClient> {
  const restart: RestartState | null =
    renew === undefined
      ? null
      : async (why, isWanted, canStay) => {
          const renewed = await renew(why, isWanted, canStay);
          control.clearFailure();
          return start({ ...serve, ...renewed });
        };
  return new StateClient(control, await start(serve), serve.lastIndex, listener, restart, lane);
}
