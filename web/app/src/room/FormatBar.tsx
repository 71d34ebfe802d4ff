// The composer's formatting buttons and shortcuts. Touch screens have no room for the toggle, and show the bar once there is text.

import { useEffect, useState, type ReactNode, type RefObject } from 'react';
import { chunk } from '../shell/lazy';
import { say } from '../words';
import { Glyph } from './FormatGlyph';
import { formatFor } from './formatKeys';
import { FORMATS, type FormatName } from './formats';
import { insertText } from './insertText';

const FormatButtons = chunk(() => import('./FormatButtons')).optional((module) => module.FormatButtons);

const ITEM = 'hubbub.formatBar';
function apply(field: HTMLTextAreaElement | null, name: FormatName): void {
  if (!field) return;
  const { from, to, insert, selection } = FORMATS[name](field.value, field.selectionStart, field.selectionEnd);
  insertText(field, insert, from, to);
  field.setSelectionRange(...selection);
}

export interface FormatBarProps {
  field: RefObject<HTMLTextAreaElement | null>;
  hasText: boolean;
}

export default function FormatBar({ field, hasText }: FormatBarProps): ReactNode {
  const [open, setOpen] = useState(() => localStorage.getItem(ITEM) === 'on');
  const toggle = (): void => {
    localStorage.setItem(ITEM, open ? 'off' : 'on');
    setOpen(!open);
    field.current?.focus();
  };
  useEffect(() => {
    const element = field.current;
    const onKey = (event: KeyboardEvent): void => {
      const name = formatFor(event);
      if (!name) return;
      event.preventDefault();
      apply(element, name);
    };
    element?.addEventListener('keydown', onKey);
    return () => element?.removeEventListener('keydown', onKey);
  }, [field]);
  return (
    <>
      <button
        type="button"
        className="icon-btn aria-expanded:bg-pressed pointer-coarse:hidden"
        aria-label={say('composer.formatting')}
        title={say('composer.formatting')}
        aria-expanded={open}
        onClick={toggle}
      >
        <Glyph name="toggle" />
      </button>
      {(matchMedia('(pointer: coarse)').matches ? hasText : open) && (
        <FormatButtons className="order-first w-full rounded-lg bg-panel" onApply={(name) => apply(field.current, name)} />
      )}
    </>
  );
}
