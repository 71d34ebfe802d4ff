// Catalogues that load with a feature's screens instead of with the page.

import { format, spoken, type Language } from '.';
import type { Phrase, Told } from './phrase';

type Phrases = Readonly<Record<string, Phrase>>;
type Translation<English> = { readonly [K in keyof English]: Phrase };

export interface FeatureWords<English> {
  <K extends keyof English>(key: K, ...values: Told<English[K], string | number>): string;
  readonly catalogues: Record<Language, Translation<English>>;
}

/** Returns a function like `say`. Export it as `t` from a file in `words/features`, where the catalogue tests find it. */
export function defineWords<const English extends Phrases>(
  en: English,
  translations: Record<Exclude<Language, 'en'>, Translation<NoInfer<English>>>,
): FeatureWords<English> {
  const catalogues: Record<Language, Translation<English>> = { en, ...translations };
  const translate = (key: keyof English, ...[values]: unknown[]): string => format(catalogues[spoken().language][key], values);
  return Object.assign(translate, { catalogues });
}
