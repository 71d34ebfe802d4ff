// Chooses a notification level.

import type { NotifyLevel, RoomId } from '@hubbub/sdk';
import type { ReactNode } from 'react';
import { SelectField } from '../components/Form';
import { isEncrypted } from '../model/encryption';
import { t } from '../words/features/notify';

const LEVELS = ['default', 'all', 'mentions', 'nothing'] as const;

/** The server finds no mentions or keywords in encrypted text, so that level notifies only of replies there. */
export const levelName = (level: NotifyLevel, room?: RoomId): string =>
  t(level === 'mentions' && room && isEncrypted(room) ? 'level.replies' : `level.${level}`);

export function LevelField({
  level,
  room,
  hint,
  onChange,
}: {
  level: NotifyLevel;
  room?: RoomId;
  hint: string;
  onChange: (level: NotifyLevel) => void;
}): ReactNode {
  return (
    <SelectField label={t('level')} hint={hint} value={level} onChange={(event) => onChange(event.target.value as NotifyLevel)}>
      {LEVELS.map((each) => (
        <option key={each} value={each}>
          {levelName(each, room)}
        </option>
      ))}
    </SelectField>
  );
}
