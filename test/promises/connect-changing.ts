/** The promises of the docs, through a client of nodes whose leaders change all the time. */
import { runPromises } from './suite.ts';

runPromises('connect, changing leaders');
