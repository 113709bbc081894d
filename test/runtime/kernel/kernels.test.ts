/** The oracle and the portable kernel keep the kernel contract; addon.test.ts has the addon. */
import { test } from 'uvu';
import { portableKernel } from '../../../src/runtime/kernel/index.js';
import { naiveKernel } from '../../../src/runtime/kernel/naive.js';
import { kernelContract } from '../../contract/kernel.js';

kernelContract(test, naiveKernel);

kernelContract(test, portableKernel);

test.run();
