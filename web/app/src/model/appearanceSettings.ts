// Changes the colour theme and message layout. The first load only applies them, so it leaves this out.

import { applyAppearance, DEFAULT_COLOURS, type Colours, type Layout } from './appearance';

export const PRESETS = {
  teal: DEFAULT_COLOURS,
  ocean: { accent: '#1d63c9', sidebar: '#10294d' },
  plum: { accent: '#8a3fb0', sidebar: '#3b1445' },
  rose: { accent: '#bd2f5c', sidebar: '#451522' },
  amber: { accent: '#a35a00', sidebar: '#382612' },
  graphite: { accent: '#525c6b', sidebar: '#24272c' },
} as const satisfies Record<string, Colours>;

export const sameColours = (a: Colours, b: Colours): boolean => a.accent === b.accent && a.sidebar === b.sidebar;

export function setLayout(to: Layout): void {
  localStorage.setItem('hubbub.layout', to);
  applyAppearance();
}

export function setColours({ accent, sidebar }: Colours): void {
  localStorage.setItem('hubbub.colours', `${accent},${sidebar}`);
  applyAppearance();
}
