// Node.js loads the package, as it does from node_modules.
export default { test: { testTimeout: 150_000, server: { deps: { external: [/\/dist\//] } } } };
