// Which links of a message get a preview. Pure.

import type { Nodes } from 'mdast';
import { parse } from '@hubbub/sdk/markdown';

const LINKS_MAX = 3;

/** URLs that are written out, except in code, spoilers and angle brackets. */
export function previewedLinks(text: string): string[] {
  return [...new Set(writtenUrls(parse(text, false)))].filter((url) => !text.includes(`<${url}>`)).slice(0, LINKS_MAX);
}

/** The text with the link in angle brackets. An occurrence in code or inside a longer URL is left alone. */
export function withoutPreview(text: string, url: string): string {
  const links = (source: string): string => writtenUrls(parse(source, false)).join(' ');
  const before = links(text);
  for (let at = text.indexOf(url); at >= 0; at = text.indexOf(url, at + 1)) {
    const replaced = (by: string): string => text.slice(0, at) + by + text.slice(at + url.length);
    if (links(replaced(`<${url}>`)) === before && links(replaced('x')) !== before) return replaced(`<${url}>`);
  }
  return text;
}

function writtenUrls(node: Nodes): string[] {
  if (node.type === 'link') {
    const [label] = node.children;
    return label?.type === 'text' && label.value === node.url && /^https?:/i.test(node.url) ? [node.url] : [];
  }
  return node.type !== 'spoiler' && 'children' in node ? node.children.flatMap(writtenUrls) : [];
}
