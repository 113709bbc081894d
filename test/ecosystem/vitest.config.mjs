// Node.js loads the package, as it does from node_modules, and also the sources of the promises.
const external = [/\/dist\//, /\.ts$/];

export default { test: { testTimeout: 150_000, server: { deps: { external } } } };
