// The icons of the formatting buttons.

import type { ReactNode } from 'react';
import type { FormatName } from './formats';

const PATHS: Record<FormatName | 'toggle', string> = {
  toggle: 'm2 18 5-12 5 12M4 14h6M21 11v7M21 14.5a3.2 3.5 0 1 0 0 .01',
  bold: 'M7 12h6.5a3.5 3.5 0 0 1 0 7H7V5h5.5a3.5 3.5 0 0 1 0 7',
  italic: 'M10 5h8M6 19h8M14 5l-4 14',
  strike: 'M4 12h16M17 7c-2-4-11-2-9 2M7 17c2 4 11 2 9.5-2',
  code: 'm8 7-5 5 5 5M16 7l5 5-5 5',
  link: 'M9 8H7a4 4 0 0 0 0 8h2M15 8h2a4 4 0 0 1 0 8h-2M9 12h6',
  numbers: 'M11 7h9M11 17h9M4 5l2-1v6M4 15c2-2 4 0 2 2l-2 3h3.5',
  bullets: 'M9 6h11M9 12h11M9 18h11M4 6h.5M4 12h.5M4 18h.5',
  quote: 'M5 5v14M10 8h10M10 12h10M10 16h6',
};

export function Glyph({ name }: { name: keyof typeof PATHS }): ReactNode {
  return (
    <svg aria-hidden="true" viewBox="0 0 24 24" className="size-5 fill-none stroke-current" strokeWidth={1.8} strokeLinecap="round">
      <path d={PATHS[name]} />
    </svg>
  );
}
