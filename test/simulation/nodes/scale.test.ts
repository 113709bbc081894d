/** The cost of a put does not grow with the nodes, nor that of an idle node with the shards. */
import { testScale } from './scale-tests.js';

testScale([7], 12, 100);
