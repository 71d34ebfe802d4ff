// `@hubbub/sdk/markdown`: parses message text into an mdast tree. It needs no React.

export { decodeBasic } from './entities';
export { UNSPACED } from './inline';
// Adds the dialect's nodes to mdast's types.
export type {} from './nodes';
export { parse, parseUncached, plain, type PlainOptions } from './parse';
