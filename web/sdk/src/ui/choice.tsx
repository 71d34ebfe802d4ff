// A small text button.

import type { ReactElement } from 'react';

export function Choice({ label, danger, onClick }: { label: string; danger?: boolean; onClick: () => void }): ReactElement {
  return (
    <button type="button" className={danger ? 'hubbub-choice hubbub-error' : 'hubbub-choice'} onClick={onClick}>
      {label}
    </button>
  );
}
