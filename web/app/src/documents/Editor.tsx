// The CodeMirror editor of a shared document.

import { standardKeymap } from '@codemirror/commands';
import { defineLanguageFacet, HighlightStyle, Language, syntaxHighlighting } from '@codemirror/language';
import { EditorState, type Extension } from '@codemirror/state';
import { Decoration, EditorView, keymap, placeholder } from '@codemirror/view';
import { DOCUMENT_LENGTH_MAX, type SharedDocument } from '@hubbub/sdk/documents';
import { tags } from '@lezer/highlight';
import { GFM, parser } from '@lezer/markdown';
import { useEffect, useRef, type ReactNode } from 'react';
import { yCollab, ySyncAnnotation, yUndoManagerKeymap } from 'y-codemirror.next';
import { UndoManager } from 'yjs';
import { toast } from '../model/state';
import { FormatButtons } from '../room/FormatButtons';
import { formatFor } from '../room/formatKeys';
import { FORMATS, type FormatName } from '../room/formats';
import { t } from '../words/features/documents';
import { cursors } from './cursors';
import { markerChanges } from './markerChanges';

const highlight = HighlightStyle.define([
  { tag: tags.heading1, fontWeight: '650', fontSize: '1.5em' },
  { tag: tags.heading2, fontWeight: '650', fontSize: '1.25em' },
  { tag: [tags.heading, tags.strong], fontWeight: '650' },
  { tag: tags.emphasis, fontStyle: 'italic' },
  { tag: tags.strikethrough, textDecoration: 'line-through' },
  { tag: tags.monospace, fontFamily: 'var(--font-mono)', fontSize: '0.9em' },
  { tag: [tags.link, tags.url], color: 'var(--accent-text)' },
  { tag: [tags.quote, tags.processingInstruction], color: 'var(--ink-2)' },
]);

const lengthLimit = EditorState.transactionFilter.of((change) => {
  const fits = change.newDoc.length <= Math.max(DOCUMENT_LENGTH_MAX, change.startState.doc.length);
  if (fits || change.annotation(ySyncAnnotation)) return change;
  toast(t('tooLong', { limit: DOCUMENT_LENGTH_MAX }));
  return [];
});

const autoDirection = Decoration.line({ attributes: { dir: 'auto' } });
const lineDirections = EditorView.decorations.of(({ viewport, state: { doc } }) => {
  const [first, last] = [doc.lineAt(viewport.from).number, doc.lineAt(viewport.to).number];
  return Decoration.set(Array.from({ length: last - first + 1 }, (_, index) => autoDirection.range(doc.line(first + index).from)));
});

function format(view: EditorView | null, name: FormatName): void {
  if (!view || view.state.readOnly) return;
  const { from, to } = view.state.selection.main;
  const { selection, ...edit } = FORMATS[name](view.state.doc.toString(), from, to);
  view.dispatch({
    changes: markerChanges(view.state.sliceDoc(edit.from, edit.to), edit.insert, edit.from),
    selection: { anchor: selection[0], head: selection[1] },
    scrollIntoView: true,
  });
  view.focus();
}

const formatShortcuts = EditorView.domEventHandlers({
  keydown(event, view): boolean {
    const name = formatFor(event);
    if (name) format(view, name);
    return name !== undefined;
  },
});

const COMMON: Extension = [
  new Language(defineLanguageFacet(), parser.configure(GFM)),
  syntaxHighlighting(highlight),
  lengthLimit,
  // By default CodeMirror counts CRLF as one character, and its offsets would differ from those of the Y.Text.
  EditorState.lineSeparator.of('\n'),
  EditorView.clipboardInputFilter.of((text) => text.replace(/\r\n?/g, '\n')),
  EditorView.lineWrapping,
  EditorView.perLineTextDirection.of(true),
  lineDirections,
  formatShortcuts,
  keymap.of([...yUndoManagerKeymap, ...standardKeymap]),
  // These keys are text or cursor movement here, not the app's shortcuts.
  EditorView.domEventObservers({
    keydown(event): void {
      if (event.key === '?' || event.altKey) event.stopPropagation();
    },
  }),
];

export function Editor({ shared, readOnly, hidden }: { shared: SharedDocument; readOnly: boolean; hidden: boolean }): ReactNode {
  const parent = useRef<HTMLDivElement>(null);
  useEffect(() => {
    const undoManager = new UndoManager(shared.text);
    const extensions = [
      COMMON,
      yCollab(shared.text, null, { undoManager }),
      cursors(shared),
      readOnly ? EditorState.readOnly.of(true) : placeholder(t('placeholder')),
      EditorView.contentAttributes.of({ 'aria-label': t('text'), spellcheck: 'true', autocapitalize: 'sentences', tabindex: '0' }),
    ];
    const view = new EditorView({ parent: parent.current!, doc: shared.text.toJSON(), extensions });
    return () => {
      view.destroy();
      undoManager.destroy();
    };
  }, [shared, readOnly]);
  return (
    <>
      {!readOnly && !hidden && (
        <FormatButtons
          className="shrink-0 border-b border-line px-[max(0.625rem,50%-23.625rem)] py-1"
          onApply={(name) => format(EditorView.findFromDOM(parent.current!), name)}
        />
      )}
      <div ref={parent} hidden={hidden} className="document-editor min-h-0 flex-1" />
    </>
  );
}
