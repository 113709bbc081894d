/** Makes a process load the addon at THEMIS_TEST_ADDON in place of the checkout's. */
const { dlopen } = process;

process.dlopen = (module, file, ...flags) => {
  const isAddon = file.endsWith('/build/Release/themis.node');
  dlopen(module, isAddon ? process.env.THEMIS_TEST_ADDON : file, ...flags);
};
