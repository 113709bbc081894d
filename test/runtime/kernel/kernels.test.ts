/** The oracle and the portable kernel keep the kernel contract; addon.test.ts has the addon. */
import { test } from 'uvu';
import { naiveKernel, portableKernel } from '../../../src/runtime/kernel/index.js';
import { kernelContract } from '../../contract/kernel.js';

kernelContract(test, naiveKernel);

kernelContract(test, portableKernel);

test.run();
