// Asks for the date to jump to.

import { useRef, useState, type ReactNode } from 'react';
import { Popover } from '../components/Popover';
import { localDate } from '../model/times';
import { say } from '../words';

interface DatePickerProps {
  anchor: DOMRect;
  onClose: () => void;
  onDate: (at: number) => void;
}

export default function DatePicker({ anchor, onClose, onDate }: DatePickerProps): ReactNode {
  const input = useRef<HTMLInputElement>(null);
  const [today] = useState(() => localDate(Date.now()));
  const go = (): void => {
    const value = input.current?.value;
    if (!value) return;
    onClose();
    onDate(new Date(`${value}T00:00`).getTime());
  };
  return (
    <Popover anchor={anchor} onClose={onClose} label={say('date.title')}>
      <form
        className="flex items-end gap-2 p-1.5"
        onSubmit={(event) => {
          event.preventDefault();
          go();
        }}
      >
        <label className="flex-1">
          <span className="block text-xs font-medium text-ink-2">{say('date.field')}</span>
          <input ref={input} data-first type="date" required className="field mt-1 min-h-10 text-sm" max={today} />
        </label>
        <button type="submit" className="btn btn-accent">
          {say('date.go')}
        </button>
      </form>
    </Popover>
  );
}
