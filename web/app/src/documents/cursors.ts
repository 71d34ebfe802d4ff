// The CodeMirror extension that publishes the local selection and draws those of other editors.

import type { Extension, Range, Text } from '@codemirror/state';
import { Decoration, ViewPlugin, WidgetType, type DecorationSet, type EditorView, type ViewUpdate } from '@codemirror/view';
import type { Editor, SharedDocument } from '@hubbub/sdk/documents';
import { hueOf, personName } from '../model/names';
import { getApp, useApp } from '../model/state';

const REDRAW_MS = 50;

class Caret extends WidgetType {
  constructor(
    readonly name: string,
    readonly style: string,
    /** A caret that moves is drawn anew, which shows its name again. */
    readonly column: number,
  ) {
    super();
  }

  override eq(other: Caret): boolean {
    return other.name === this.name && other.style === this.style && other.column === this.column;
  }

  toDOM(): HTMLElement {
    const caret = Object.assign(document.createElement('span'), { className: 'remote-caret', ariaHidden: 'true' });
    caret.dataset.name = this.name;
    caret.style.cssText = this.style;
    return caret;
  }
}

function decorate({ user, selection }: Editor, doc: Text): Range<Decoration>[] {
  if (!selection) return [];
  const { anchor, head } = selection;
  const style = `--hue: ${hueOf(user)}`;
  const caret = Decoration.widget({
    widget: new Caret(personName(getApp().people, user), style, head - doc.lineAt(head).from),
    side: 1,
  }).range(head);
  const mark = Decoration.mark({ class: 'remote-selection', attributes: { style } });
  return anchor === head ? [caret] : [caret, mark.range(Math.min(anchor, head), Math.max(anchor, head))];
}

class Cursors {
  decorations: DecorationSet = Decoration.none;
  private timer: ReturnType<typeof setTimeout> | undefined;
  private readonly cleanups: (() => void)[];

  constructor(
    private readonly view: EditorView,
    private readonly shared: SharedDocument,
  ) {
    this.cleanups = [
      shared.on('editors', () => this.redrawSoon()),
      useApp.subscribe((state, before) => {
        if (state.people !== before.people) this.redrawSoon();
      }),
    ];
    this.redrawSoon();
  }

  update({ changes, selectionSet, focusChanged, state }: ViewUpdate): void {
    this.decorations = this.decorations.map(changes);
    if (!changes.empty) this.redrawSoon();
    if (selectionSet || focusChanged) this.shared.select(state.selection.main.anchor, state.selection.main.head);
  }

  destroy(): void {
    clearTimeout(this.timer);
    for (const cleanup of this.cleanups) cleanup();
  }

  private redrawSoon(): void {
    this.timer ??= setTimeout(() => {
      this.timer = undefined;
      this.decorations = Decoration.set(
        this.shared.editors.flatMap((editor) => decorate(editor, this.view.state.doc)),
        true,
      );
      this.view.dispatch({});
    }, REDRAW_MS);
  }
}

/** Must follow `yCollab`, which writes an edit to the Y.Text that the selection refers to. */
export const cursors = (shared: SharedDocument): Extension =>
  ViewPlugin.define((view) => new Cursors(view, shared), { decorations: (plugin) => plugin.decorations });
