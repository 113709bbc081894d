/** The source text of a member of a JSON object: `JSON.parse` would round its numbers. */

/** `json` must be a valid JSON object. Drops white space; of duplicate members, the last wins. */
export function memberText(json: string, name: string): string | undefined {
  let found: string | undefined;
  let depth = 0;
  let member: string[] = [];
  for (const token of tokensOf(json)) {
    if (token === '}' || token === ']') depth--;
    const isBoundary = depth === 0 || (depth === 1 && token === ',');
    if (token === '{' || token === '[') depth++;
    if (!isBoundary) {
      member.push(token);
      continue;
    }
    const [key] = member;
    // The name and the colon precede the value.
    if (key !== undefined && JSON.parse(key) === name) found = member.slice(2).join('');
    member = [];
  }
  return found;
}

/** Does not recurse or backtrack, so that depth and length cannot exhaust the stack. */
function* tokensOf(json: string): Generator<string> {
  const next = /["{}[\],:]|[^\s"{}[\],:]+/g;
  for (let match = next.exec(json); match !== null; match = next.exec(json)) {
    if (match[0] === '"') {
      let end = next.lastIndex;
      while (json[end] !== '"') end += json[end] === '\\' ? 2 : 1;
      next.lastIndex = end + 1;
    }
    yield json.slice(match.index, next.lastIndex);
  }
}
