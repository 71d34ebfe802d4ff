// The text field for a message, wherever one is written. It shows formatting, completes names and keeps the links of pasted text.

import { codeRanges } from '@hubbub/sdk';
import type { ClipboardEvent, ComponentProps, KeyboardEvent, ReactNode, RefObject } from 'react';
import { pastedText } from '../markdown/pasted';
import { isTooLong } from '../model/wireText';
import type { useCompletion } from './Completion';
import { DraftMarks } from './DraftMarks';
import { insertText } from './insertText';

interface MessageFieldProps extends Omit<ComponentProps<'textarea'>, 'ref' | 'value' | 'onChange'> {
  field: RefObject<HTMLTextAreaElement | null>;
  text: string;
  onText: (text: string) => void;
  /** The caller places the list of suggestions. */
  completion: ReturnType<typeof useCompletion>;
}

function pasteWithLinks(event: ClipboardEvent<HTMLTextAreaElement>): void {
  const { value, selectionStart, selectionEnd } = event.currentTarget;
  const plain = event.clipboardData.getData('text/plain');
  const isInCode = codeRanges(value).some(({ from, to }) => from < selectionStart && selectionStart < to);
  if (event.defaultPrevented || !plain || isInCode || isTooLong(plain)) return;
  const text = pastedText(plain, event.clipboardData.getData('text/html'), value.slice(selectionStart, selectionEnd));
  if (text !== plain && insertText(event.currentTarget, text.replaceAll('\r\n', '\n'))) event.preventDefault();
}

/** `onKeyDown` gets the keys that neither an input method nor the suggestions have used. */
export function MessageField({ field, text, onText, completion, onKeyDown, onPaste, className, ...rest }: MessageFieldProps): ReactNode {
  const onKey = (event: KeyboardEvent<HTMLTextAreaElement>): void => {
    if (event.nativeEvent.isComposing || event.keyCode === 229) return;
    if (!completion.onKey(event)) onKeyDown?.(event);
  };
  return (
    <div className="relative flex min-w-0 flex-1">
      <DraftMarks text={text} field={field} />
      <textarea
        ref={field}
        rows={1}
        dir="auto"
        spellCheck
        value={text}
        onChange={(event) => {
          onText(event.target.value);
          // In Chromium, `onSelect` misses text that arrives without a key event.
          completion.look();
        }}
        onKeyDown={onKey}
        onSelect={completion.look}
        onPaste={(event) => {
          pasteWithLinks(event);
          onPaste?.(event);
        }}
        aria-autocomplete="list"
        aria-controls={completion.open ? completion.id : undefined}
        aria-activedescendant={completion.open && completion.at >= 0 ? `${completion.id}-${completion.at}` : undefined}
        className={`composer-text relative max-h-[40dvh] min-w-0 flex-1 bg-transparent px-1 py-1.5 leading-6 outline-none placeholder:text-ink-3 pointer-coarse:py-2.5 ${className ?? 'min-h-9 pointer-coarse:min-h-11'}`}
        {...rest}
      />
    </div>
  );
}
