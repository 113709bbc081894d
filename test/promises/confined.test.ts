/** The promises of the docs, through a client whose certificate confines it to a sublevel. */
// real-time: nodes elect leaders by the real clock, and values expire by it
import { notInSublevel } from './neighbours.ts';
import { runPromises } from './suite.ts';

runPromises('connect', {
  except: {
    ...notInSublevel,
    'they make a call on the whole store, which is refused': new RegExp(
      [
        'traffic names a busy key',
        'watches, leases, sagas and repairs',
        'the progress of a repair',
        'kept beyond a snapshot of the state',
        'diskBytes of contents',
        'no transaction stays unfinished',
        'the store reports its contents',
      ].join('|'),
    ),
    'they start nodes without certificates, or test the option': /^outages:|^client: bad end/,
  },
});
