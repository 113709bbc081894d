/** The promises of the docs, on replicas in this process whose leaders change all the time. */
import { runPromises } from './suite.ts';

runPromises('replicas, changing leaders');
