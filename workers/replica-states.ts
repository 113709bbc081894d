/** The thread that applies the states of all replicas in this process. */
export { runReplicaStates as run } from '../src/store/backend/replica-states-start.js';
