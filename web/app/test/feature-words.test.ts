// Every feature catalogue is complete in every language.

import { readdirSync } from 'node:fs';
import { expect, test } from 'vitest';
import { LANGUAGES, speak, type Language } from '../src/words';
import de from '../src/words/de';
import en from '../src/words/en';
import { defineWords, type FeatureWords } from '../src/words/feature';
import { pieces, type Phrase } from '../src/words/phrase';

const files = readdirSync(new URL('../src/words/features/', import.meta.url)).filter((name) => name.endsWith('.ts'));
const forms = (phrase: Phrase) => (typeof phrase === 'string' ? [phrase] : Object.values(phrase));
const placeholders = (phrase: Phrase) => new Set(forms(phrase).flatMap((text) => pieces(text).filter((_, index) => index % 2 === 1)));

test.each(files)('%s has the same keys and placeholders in every language, and all plural forms', async (file) => {
  const { t } = (await import(`../src/words/features/${file.slice(0, -3)}.ts`)) as { t: FeatureWords<Record<string, Phrase>> };
  for (const language of Object.keys(LANGUAGES) as Language[]) {
    const plurals = new Intl.PluralRules(language).resolvedOptions().pluralCategories.toSorted();
    expect(Object.keys(t.catalogues[language]).toSorted()).toEqual(Object.keys(t.catalogues.en).toSorted());
    for (const [key, phrase] of Object.entries(t.catalogues[language])) {
      const where = `${language} ${key}`;
      expect(forms(phrase), where).not.toContain('');
      expect(placeholders(phrase), where).toEqual(placeholders(t.catalogues.en[key]!));
      if (typeof phrase !== 'string') expect(Object.keys(phrase).toSorted(), where).toEqual(plurals);
    }
  }
});

test('a feature catalogue follows the language of the page', () => {
  const t = defineWords({ total: 'Total: {sum}' }, { de: { total: 'Summe: {sum}' }, ar: { total: 'المجموع: {sum}' } });
  speak('de', de);
  expect(t('total', { sum: 1200 })).toBe('Summe: 1.200');
  speak('en', en);
  expect(t('total', { sum: 1200 })).toBe('Total: 1,200');
});
