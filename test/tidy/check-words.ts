/** Checks on names and comments of the product. */
import { lineAt, type Tree, typeScriptBelow } from './tree.ts';

const declaration = /^(?:export )?(?:declare )?(?:abstract )?(?:interface|type|class|enum) (\w+)/gm;

/** Two types of one name confuse imports and readers, also where neither is exported. */
export function checkTypeNames(tree: Tree): string[] {
  const first = new Map<string, string>();
  const problems: string[] = [];
  for (const { path, text, code } of typeScriptBelow(tree, 'src/')) {
    for (const match of code.matchAll(declaration)) {
      const name = match[1] as string;
      const other = first.get(name) ?? path;
      first.set(name, other);
      if (other === path) continue;
      problems.push(
        `${path}:${lineAt(text, match.index)}: ${other} has a type ${name}; rename one`,
      );
    }
  }
  return problems;
}

const headless = /(?:\/\/|\/\*+)[\s*]*(What|Who|Whoever)\b/g;

/** "What waits is sent" hides the actor and the thing; "Sends the queued frames" names both. */
export function checkCommentOpenings(tree: Tree): string[] {
  const problems: string[] = [];
  for (const { path, text, comments } of tree.values()) {
    if (!/^(?:src|workers|native)\//.test(path)) continue;
    for (const match of comments.matchAll(headless)) {
      const line = lineAt(text, match.index);
      problems.push(`${path}:${line}: a comment begins with ${match[1]}; name the thing or actor`);
    }
  }
  return problems;
}
