/** No thread of its own: `themis chaos` preloads it into every thread of its processes. */
import { faultsFile } from '../src/runtime/config/environment.ts';
import { injectFaults } from '../src/runtime/io/process/injected-faults.ts';

injectFaults(faultsFile());
