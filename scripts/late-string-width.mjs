/** string-width compiles large patterns when it is loaded, and most output is ASCII. */
export default (text) => require('string-width').default(text);
