/** Makes the JavaScript of a process take the branches of macOS (darwin-twin.mjs). */
Object.defineProperty(process, 'platform', { value: 'darwin' });
// classic-level must still load its binary for Linux.
process.env.npm_config_platform = 'linux';
