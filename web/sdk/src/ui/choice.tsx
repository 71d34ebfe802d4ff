// A small text button.

import type { MouseEvent, ReactElement } from 'react';

interface ChoiceProps {
  label: string;
  danger?: boolean;
  onClick: (event: MouseEvent) => void;
}

export function Choice({ label, danger, onClick }: ChoiceProps): ReactElement {
  return (
    <button type="button" className={danger ? 'hubbub-choice hubbub-error' : 'hubbub-choice'} onClick={onClick}>
      {label}
    </button>
  );
}
