/** The oracle and the portable kernel keep the kernel contract; addon.test.ts has the addon. */
import { test } from 'uvu';
import { portableKernel } from '../../../src/runtime/kernel/index.ts';
import { naiveKernel } from '../../../src/runtime/kernel/naive.ts';
import { kernelContract } from '../../contract/kernel.ts';

kernelContract(test, naiveKernel);

kernelContract(test, portableKernel);

test.run();
