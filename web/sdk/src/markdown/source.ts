// Read-only lookahead over a message, shared by the tokenizers.

import type { Effects, State, TokenizeContext } from 'micromark-util-types';
import { codeRanges, type CodeRange } from '../mentions';

export class Source {
  /** Code takes precedence over all other syntax, so that the renderer and the server agree on which mentions count. */
  readonly code: readonly CodeRange[];

  constructor(
    readonly text: string,
    readonly imported: boolean,
  ) {
    this.code = codeRanges(text);
  }

  /** `pattern` must be sticky. */
  match(pattern: RegExp, at: number): RegExpExecArray | null {
    pattern.lastIndex = at;
    return pattern.exec(this.text);
  }

  inCode(at: number): boolean {
    return this.code.some(({ from, to }) => from < at && at < to);
  }

  lineEnd(at: number): number {
    return at + this.match(/[^\n\r]*/y, at)![0].length;
  }
}

/** micromark pads a tab with these; they have no offset of their own. */
const VIRTUAL_SPACE = -1;

/** A state that consumes input into the open token up to offset `end`. */
export function consumeTo(context: TokenizeContext, effects: Effects, end: number, next: State): State {
  const step: State = (code) => {
    if (code === null || (context.now().offset >= end && code !== VIRTUAL_SPACE)) return next(code);
    effects.consume(code);
    return step;
  };
  return step;
}

/** A state that skips markup up to offset `end`. */
export function skipTo(context: TokenizeContext, effects: Effects, end: number, next: State): State {
  if (context.now().offset >= end) return next;
  effects.enter('chatSyntax');
  return consumeTo(context, effects, end, (code) => {
    effects.exit('chatSyntax');
    return next(code);
  });
}
