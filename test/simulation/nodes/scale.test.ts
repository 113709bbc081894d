/** The cost of a put does not grow with the nodes, nor that of an idle node with the shards. */
// long: it simulates large clusters
import { testScale } from './scale-tests.ts';

testScale([7], 12, 100);
