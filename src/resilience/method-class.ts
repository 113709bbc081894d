/** Classes of methods. Each class has its own breaker and its own retry rule. */

/** A `read` changes nothing: it is retried after any transient failure, and hedged. */
export type MethodClass = 'read' | 'write';
