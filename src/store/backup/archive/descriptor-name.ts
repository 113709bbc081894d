/** The object by which an archive is recognized. Alone, so that `restore` loads no archive code. */
export const descriptorName = 'themis-archive.json';
