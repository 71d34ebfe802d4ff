// The components' icons, and the button that shows one.

import type { ButtonHTMLAttributes, ReactElement } from 'react';

const PATHS = {
  attach: 'm19 12-7 7a4.6 4.6 0 0 1-6.5-6.5L13 5a3.1 3.1 0 0 1 4.4 4.4L10 16.8a1.5 1.5 0 0 1-2.2-2.2L14.5 8',
  back: 'm14 6-6 6 6 6',
  close: 'm7 7 10 10M17 7 7 17',
  file: 'M13 3H7a2 2 0 0 0-2 2v14a2 2 0 0 0 2 2h10a2 2 0 0 0 2-2V9l-6-6v6h6',
  more: 'M5 12h1M11.5 12h1M18 12h1',
  save: 'm6 12 4 5 8-10',
  send: 'M12 19V6m-6 5 6-6 6 6',
};

export function Icon({ name }: { name: keyof typeof PATHS }): ReactElement {
  return (
    <svg className="hubbub-icon" data-icon={name} aria-hidden="true" viewBox="0 0 24 24">
      <path d={PATHS[name]} />
    </svg>
  );
}

interface IconButtonProps extends ButtonHTMLAttributes<HTMLButtonElement> {
  icon: keyof typeof PATHS;
  label: string;
}

export function IconButton({ icon, label, className = '', ...button }: IconButtonProps): ReactElement {
  return (
    <button type="button" className={`hubbub-icon-button ${className}`} aria-label={label} title={label} {...button}>
      <Icon name={icon} />
    </button>
  );
}
