/** Finds out whether anything listens at an address; sends no bytes. */
import { connect } from 'node:net';
import { hostPortOf } from '../../base/index.ts';
import type { Timers } from '../time/clock.ts';

export function acceptsConnections(
  address: string,
  timers: Timers,
  waitMs: number,
): Promise<boolean> {
  const place = hostPortOf(address);
  if (place === null) return Promise.resolve(false);
  return new Promise((resolve) => {
    const socket = connect(place);
    const end = (isAccepted: boolean): void => {
      timer.cancel();
      socket.destroy();
      resolve(isAccepted);
    };
    const timer = timers.after(waitMs, () => end(false));
    socket.once('connect', () => end(true)).on('error', () => end(false));
  });
}
