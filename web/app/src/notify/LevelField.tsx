// Chooses a notification level.

import type { NotifyLevel } from '@hubbub/sdk';
import type { ReactNode } from 'react';
import { SelectField } from '../components/Form';
import { t } from '../words/features/notify';

const LEVELS = ['default', 'all', 'mentions', 'nothing'] as const;

export function LevelField({
  level,
  hint,
  onChange,
}: {
  level: NotifyLevel;
  hint: string;
  onChange: (level: NotifyLevel) => void;
}): ReactNode {
  return (
    <SelectField label={t('level')} hint={hint} value={level} onChange={(event) => onChange(event.target.value as NotifyLevel)}>
      {LEVELS.map((each) => (
        <option key={each} value={each}>
          {t(`level.${each}`)}
        </option>
      ))}
    </SelectField>
  );
}
