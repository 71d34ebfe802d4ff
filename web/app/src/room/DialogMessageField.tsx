// The message field with a label, formatting and suggestions, for a form in a dialog.

import type { RoomId } from '@hubbub/sdk';
import { useId, useRef, type ComponentProps, type ReactNode } from 'react';
import type { Draft } from '../model/wireText';
import { useApp } from '../model/state';
import { Completion, useCompletion } from './Completion';
import FormatBar from './FormatBar';
import { MessageField } from './MessageField';

interface Props extends Pick<ComponentProps<'textarea'>, 'required' | 'className' | 'onKeyDown'> {
  label: string;
  /** Where the message goes, if that room exists yet. */
  room: RoomId | undefined;
  draft: Draft;
  onChange: (draft: Draft) => void;
}

export function DialogMessageField({ label, room, draft, onChange, ...rest }: Props): ReactNode {
  const id = useId();
  const field = useRef<HTMLTextAreaElement>(null);
  const picks = useRef(draft.picks);
  const state = useApp(({ rooms }) => (room ? rooms[room]?.state : undefined));
  const change = (text: string): void => onChange({ text, picks: picks.current });
  const completion = useCompletion(field, draft.text, change, picks, state);
  return (
    <div>
      <label htmlFor={id} className="text-sm font-medium">
        {label}
      </label>
      <div className="mt-1 flex flex-wrap items-end gap-1 rounded-lg border border-line bg-raised p-1 ps-2 focus-within:border-accent">
        <MessageField id={id} data-first field={field} text={draft.text} onText={change} completion={completion} {...rest} />
        <FormatBar field={field} hasText={draft.text !== ''} />
      </div>
      <Completion completion={completion} className="mt-1" />
    </div>
  );
}
