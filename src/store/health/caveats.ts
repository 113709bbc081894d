/** Guarantees that are weaker on this installation. They are no faults: the verdict ignores them. */

/** `kernel`: the name of the kernel in use; `subject`: "This store", or "Node 2". */
export function caveatsOf(kernel: string, subject: string): string[] {
  // A node that has not opened its folder reports no kernel.
  if (kernel === '' || kernel.startsWith('addon/')) return [];
  return [
    `${subject} runs without the addon, so LevelDB's blocks are verified at open but not at each ` +
      'read: a bit that flips on disk meanwhile can hide a key, or bring back an older value. ' +
      'Install the addon; see docs/INSTALL.md.',
  ];
}

export const inMemoryOnly = 'This store is in memory: its entries end with the process.';
