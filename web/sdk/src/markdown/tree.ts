// Builds a tree from micromark's events. The dialect's tokens carry their nodes, so only plain text needs a rule of its own.

import type { Parent, Root, RootContent } from 'mdast';
import { parse, postprocess, preprocess } from 'micromark';
import type { Extension, Point, Token } from 'micromark-util-types';

declare module 'micromark-util-types' {
  /** `chatNode` becomes the node that it carries. `chatSyntax` produces nothing. */
  interface TokenTypeMap {
    chatNode: 'chatNode';
    chatSyntax: 'chatSyntax';
  }
  interface Token {
    node?: RootContent;
  }
  interface ContainerState {
    indent?: string;
  }
}

const pointOf = ({ line, column, offset }: Point): Pick<Point, 'line' | 'column' | 'offset'> => ({ line, column, offset });
const positionOf = ({ start, end }: Token): RootContent['position'] => ({ start: pointOf(start), end: pointOf(end) });

export function treeOf(text: string, extensions: Extension[]): Root {
  const chunks = preprocess()(text, undefined, true);
  const events = postprocess(parse({ extensions }).document().write(chunks));
  const root: Root = { type: 'root', children: [] };
  const open: (Root | RootContent)[] = [root];
  for (const [kind, token, context] of events) {
    const { children } = open.at(-1) as Parent;
    if (token.type === 'chatNode' && kind === 'exit') open.pop();
    else if (token.type === 'chatNode') {
      const node = Object.assign(token.node!, { position: positionOf(token) });
      children.push(node);
      open.push(node);
    } else if (token.type === 'data' && kind === 'enter') {
      children.push({ type: 'text', value: context.sliceSerialize(token), position: positionOf(token) });
    }
  }
  return root;
}
