/** The header by which a node identifies its process to other nodes: `node.incarnation.boot`. */
import type { NodeStart } from '../../../protocols/metadata/index.ts';

const pattern = /^(\d{1,3})\.(\d{1,15})\.(\d{1,15})$/;

export function startText({ node, incarnation, boot }: NodeStart): string {
  return `${node}.${incarnation}.${boot}`;
}

/** Null if the header is absent or malformed. */
export function startOf(text: string | undefined): NodeStart | null {
  const [, node, incarnation, boot] = pattern.exec(text ?? '') ?? [];
  if (boot === undefined) return null;
  return { node: Number(node), incarnation: Number(incarnation), boot: Number(boot) };
}
