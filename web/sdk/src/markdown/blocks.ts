// The micromark extension for block syntax: quotes, list items, headings, dividers and code blocks.
// Each line is a block of its own, so a quote or list never absorbs the line after it. `structure.ts` joins the lines.

import type { Heading, RootContent } from 'mdast';
import type { Construct, Effects, Extension, State, TokenizeContext } from 'micromark-util-types';
import type { CodeRange } from '../mentions';
import { codeBlock } from './code';
import { consumeTo, skipTo, type Source } from './source';

/** Markers further right are text, which bounds the depth of the tree. */
const MARKER_COLUMN_MAX = 32;

export function blocks(source: Source): Extension {
  const [opens, continues] = source.imported
    ? [/(?:&gt;(?!&gt;|=) ?|> )(?=.*\S)/y, /&gt;(?!&gt;|=) ?|>(?: |$)/my]
    : [/> (?=.*\S)/y, />(?: |$)/my];
  const quote = container(
    source,
    opens,
    () => continues,
    () => ({ type: 'blockquote', children: [] }),
  );
  const item = container(
    source,
    /(?:[-*]|([1-9]\d{0,2})\.) (?=.*[^\s*-])/y,
    (width) => new RegExp(` {2,${width}}|\t`, 'y'),
    (match) => ({ type: 'listItem', children: [], number: match[1] ? Number(match[1]) : undefined }),
  );
  return { document: { null: [quote, item] }, flowInitial: { null: [line(source)] } };
}

function container(
  source: Source,
  marker: RegExp,
  prefix: (width: number) => RegExp,
  build: (match: RegExpExecArray) => RootContent,
): Construct {
  return {
    tokenize(effects, ok, nok) {
      return (code) => {
        const { offset, column } = this.now();
        const match = column <= MARKER_COLUMN_MAX && source.match(marker, offset);
        if (!match) return nok(code);
        const before = this.events.at(-1)?.[1];
        // An item continues on lines that are indented further than its own marker.
        this.containerState!.size = match[0].length;
        this.containerState!.indent = before?.type === 'linePrefix' ? source.text.slice(before.start.offset, offset) : '';
        effects.enter('chatNode', { _container: true, node: build(match) });
        return skipTo(this, effects, offset + match[0].length, ok)(code);
      };
    },
    continuation: {
      tokenize(effects, ok, nok) {
        return (code) => {
          const { offset } = this.now();
          const { size = 0, indent = '' } = this.containerState!;
          const match = source.text.startsWith(indent, offset) && source.match(prefix(size), offset + indent.length);
          if (match) return skipTo(this, effects, match.index + match[0].length, ok)(code);
          return source.inCode(offset) ? ok(code) : nok(code);
        };
      },
    },
    exit(effects) {
      effects.exit('chatNode');
    },
  };
}

function line(source: Source): Construct {
  return {
    // No container starts inside a code block.
    concrete: true,
    tokenize(effects, ok) {
      let first = true;
      const next: State = (code) => {
        const at = this.now().offset;
        const end = source.lineEnd(at);
        if (at === end) return ok(code);
        const blank = (from: number, to: number): boolean => !source.text.slice(from, to).trim();
        const fence = source.code.find(
          ({ from, to, ticks }) => ticks >= 3 && from >= at && from < end && (to > end || (blank(at, from) && blank(to, end))),
        );
        const until = fence?.from ?? end;
        const startsLine = first;
        first = false;
        if (fence?.from === at) return fenced(this, effects, source, fence, next)(code);
        if (blank(at, until)) return skipTo(this, effects, until, next)(code);
        return prose(this, effects, source, until, startsLine, next)(code);
      };
      return next;
    },
  };
}

function prose(context: TokenizeContext, effects: Effects, source: Source, end: number, startsLine: boolean, next: State): State {
  const at = context.now().offset;
  const text = source.text.slice(at, end);
  const done: State = (code) => {
    effects.exit('chatNode');
    return next(code);
  };
  if (startsLine && text === '---' && context.now().line > 1 && end < source.text.length) {
    effects.enter('chatNode', { node: { type: 'thematicBreak' } });
    return skipTo(context, effects, end, done);
  }
  const heading = startsLine && !source.imported ? /^(#{1,6}) +(?=\S)/.exec(text) : null;
  effects.enter('chatNode', {
    node: heading ? { type: 'heading', depth: heading[1]!.length as Heading['depth'], children: [] } : { type: 'paragraph', children: [] },
  });
  const skipped = heading?.[0].length ?? (startsLine ? 0 : text.length - text.trimStart().length);
  return skipTo(context, effects, at + skipped, (code) => {
    effects.enter('chunkText', { contentType: 'text' });
    return consumeTo(context, effects, end, (last) => {
      effects.exit('chunkText');
      return done(last);
    })(code);
  });
}

function fenced(context: TokenizeContext, effects: Effects, source: Source, { from, to, ticks }: CodeRange, next: State): State {
  const token = effects.enter('chatNode');
  const lines: string[] = [];
  const lineStart: State = (code) => {
    const at = context.now().offset;
    const end = Math.min(source.lineEnd(at), to);
    lines.push(source.text.slice(Math.max(at, from + ticks), Math.min(end, to - ticks)));
    return skipTo(context, effects, end, lineEnd)(code);
  };
  const lineEnd: State = (code) => {
    if (context.now().offset >= to) {
      token.node = codeBlock(lines, source.imported);
      effects.exit('chatNode');
      return next(code);
    }
    effects.enter('lineEnding');
    effects.consume(code);
    effects.exit('lineEnding');
    return lineStart;
  };
  return lineStart;
}
