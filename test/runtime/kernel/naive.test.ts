/** The oracle keeps the kernel contract, whose vectors come from RFC 3720. */

import { test } from 'uvu';
import { naiveKernel } from '../../../src/runtime/kernel/index.js';
import { kernelContract } from '../../contract/kernel.js';

kernelContract(test, naiveKernel);
test.run();
