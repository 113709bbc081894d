/** `npm run simulate:scale`: scale.test.ts with up to 100 nodes. Arguments give other sizes. */
import { testScale } from './scale-tests.ts';

const sizes = process.argv.slice(2).map(Number);
testScale(sizes.length > 0 ? sizes : [10, 30, 100], 256, 300);
