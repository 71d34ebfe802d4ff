// The colour theme and message layout of this browser.

export const LAYOUTS = ['default', 'bubble', 'compact'] as const;
export type Layout = (typeof LAYOUTS)[number];

/** Both are `#rrggbb`. */
export interface Colours {
  accent: string;
  sidebar: string;
}

export const DEFAULT_COLOURS: Colours = { accent: '#0b7468', sidebar: '#12312e' };

/** A theme sets hue and chroma only. Lightness is fixed per variable, so text keeps its contrast with any colour. */
const SHADES: readonly [variable: string, source: keyof Colours, light: number, dark: number, maxChroma: number][] = [
  ['--accent', 'accent', 0.48, 0.77, 0.15],
  ['--accent-hover', 'accent', 0.42, 0.83, 0.13],
  ['--accent-ink', 'accent', 1, 0.18, 0],
  ['--accent-soft', 'accent', 0.94, 0.3, 0.03],
  ['--accent-text', 'accent', 0.44, 0.82, 0.12],
  ['--rail', 'sidebar', 0.28, 0.17, 0.08],
  ['--rail-ink', 'sidebar', 0.9, 0.8, 0.02],
  ['--panel', 'sidebar', 0.965, 0.195, 0.012],
];

export const layout = (): Layout => LAYOUTS.find((each) => each === localStorage.getItem('hubbub.layout')) ?? 'default';

export function colours(): Colours {
  const [, accent, sidebar] = /^(#[\da-f]{6}),(#[\da-f]{6})$/.exec(localStorage.getItem('hubbub.colours') ?? '') ?? [];
  return accent && sidebar ? { accent, sidebar } : DEFAULT_COLOURS;
}

export function applyAppearance(): void {
  const { dataset, style } = document.documentElement;
  const chosen = colours();
  dataset.layout = layout();
  for (const [variable, source, light, dark, maxChroma] of SHADES) {
    const shade = (lightness: number): string => `oklch(from ${chosen[source]} ${lightness} min(c, ${maxChroma}) h)`;
    const value = `light-dark(${shade(light)}, ${shade(dark)})`;
    if (chosen[source] !== DEFAULT_COLOURS[source] && CSS.supports('color', value)) style.setProperty(variable, value);
    else style.removeProperty(variable);
  }
}
