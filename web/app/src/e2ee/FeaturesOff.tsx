// The server features that need plaintext, and what stays unencrypted.

import type { ReactNode } from 'react';
import { Icon } from '../components/Icon';
import { t } from '../words/features/e2ee';

const FEATURES = ['search', 'previews', 'notifications', 'drafts', 'integrations', 'moderation', 'media'] as const;

export function FeaturesOff(): ReactNode {
  return (
    <section className="space-y-2 text-sm">
      <h3 className="font-semibold">{t('off')}</h3>
      <ul className="space-y-1 text-ink-2">
        {FEATURES.map((feature) => (
          <li key={feature} className="flex gap-2">
            <Icon name="close" size={14} className="mt-1" />
            {t(`off.${feature}`)}
          </li>
        ))}
      </ul>
      <p className="text-ink-2">{t('metadata')}</p>
    </section>
  );
}
