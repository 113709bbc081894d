/** The promises of immediate reads and writes, in a plain store that is opened with the option `sublevel`. */
// real-time: the public API, with real threads, files and killed processes
import { notInSublevel } from './neighbours.ts';
import { runPromises } from './suite.ts';

runPromises('plain', {
  except: {
    ...notInSublevel,
    'the confined client runs them, and a plain store has no other way for them':
      /^(?!versions:|increments:|record writes:|pages:|ranges:|options: put)/,
  },
});
