/** The statuses of jobs, in the order in which `themis queue jobs` shows them. */
export const statusChoices = ['running', 'failed', 'waiting', 'delayed'] as const;
