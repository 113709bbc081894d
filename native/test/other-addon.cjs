/** Makes a process load the addon at THEMIS_TEST_ADDON in place of the checkout's. */
const { dlopen } = process;

process.dlopen = (module, file, ...flags) => {
  const isAddon = file.endsWith('/build/Release/themis.node');
  dlopen(module, isAddon ? process.env.THEMIS_TEST_ADDON : file, ...flags);
};

// A shell crashes with TSan's runtime preloaded, so what a shell starts uses the checkout's addon.
const childProcess = require('node:child_process');
const { spawnSync } = childProcess;

childProcess.spawnSync = (command, words, options) => {
  if (command !== 'sh') return spawnSync(command, words, options);
  const env = { ...(options?.env ?? process.env), LD_PRELOAD: '', NODE_OPTIONS: '' };
  return spawnSync(command, words, { ...options, env });
};
