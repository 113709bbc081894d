/** abstract-level's compliance suite on stores in memory behind connections in memory. */
// long: the whole suite of abstract-level a third time
import { memoryFramePorts } from '../../../../src/runtime/io/index.ts';
import { newMachine, openOn } from '../../../crash/memory-machine.ts';
import { runLevelSuite } from '../level-suite.ts';
import { remoteDatabase } from './remote-database.ts';

runLevelSuite((folder, options) => {
  const machine = newMachine();
  return remoteDatabase(
    folder,
    options,
    async () => (await openOn(machine)).store,
    async () => memoryFramePorts({ defer: setImmediate }),
  );
});
