// The times without notifications: do not disturb, and quiet hours.

import type { QuietHours } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { ErrorText, Field, SelectField } from '../components/Form';
import { Toggle } from '../components/Toggle';
import { exactOf } from '../model/times';
import { spoken } from '../words';
import { t } from '../words/features/notify';

const PAUSE_HOURS = [1, 2, 4, 8, 24];
const FOREVER = Number.MAX_SAFE_INTEGER;
const LAST_DATE = 8.64e15;

export function PauseField({ until, onChange }: { until: number; onChange: (until: number) => void }): ReactNode {
  const [openedAt] = useState(Date.now);
  const hours = new Intl.NumberFormat(spoken().language, { style: 'unit', unit: 'hour', unitDisplay: 'long' });
  const value = until > LAST_DATE ? 'Infinity' : until > openedAt ? 'current' : '0';
  const choose = (count: number): void => onChange(count && Math.min(FOREVER, Date.now() + count * 3_600_000));
  return (
    <SelectField label={t('pause')} value={value} onChange={(event) => choose(Number(event.target.value))}>
      <option value="0">{t('pause.off')}</option>
      {value === 'current' && <option value="current">{t('pause.until', { time: exactOf(until) })}</option>}
      {PAUSE_HOURS.map((count) => (
        <option key={count} value={count}>
          {hours.format(count)}
        </option>
      ))}
      <option value="Infinity">{t('pause.forever')}</option>
    </SelectField>
  );
}

export function QuietHoursFields({ stored, onChange }: { stored?: QuietHours; onChange: (hours: QuietHours) => void }): ReactNode {
  const local = Intl.DateTimeFormat().resolvedOptions().timeZone;
  const hours = stored ?? { enabled: false, start: '22:00', end: '07:00', time_zone: local };
  /** Times that were entered but not saved. Moving the period passes through equal times, which the server refuses. */
  const [draft, setDraft] = useState<Partial<Pick<QuietHours, 'start' | 'end'>>>({});
  const [isInvalid, setIsInvalid] = useState(false);
  const shown = { ...hours, ...draft };
  const saveTimes = (): void => {
    const isValid = shown.start !== '' && shown.end !== '' && shown.start !== shown.end;
    setIsInvalid(!isValid);
    if (!isValid) return;
    setDraft({});
    if (shown.start !== hours.start || shown.end !== hours.end) onChange(shown);
  };
  return (
    <>
      <Toggle label={t('quiet')} hint={t('quiet.hint')} checked={hours.enabled} onChange={(enabled) => onChange({ ...hours, enabled })} />
      {hours.enabled && (
        <div className="flex flex-wrap gap-3">
          {(['start', 'end'] as const).map((name) => (
            <Field
              key={name}
              label={t(`quiet.${name}`)}
              type="time"
              dir="ltr"
              required
              value={shown[name]}
              onChange={(event) => setDraft({ ...draft, [name]: event.target.value })}
              onBlur={saveTimes}
            />
          ))}
          <SelectField
            label={t('quiet.zone')}
            value={hours.time_zone}
            onChange={(event) => onChange({ ...hours, time_zone: event.target.value })}
          >
            {[...new Set([local, ...Intl.supportedValuesOf('timeZone'), hours.time_zone])].map((zone) => (
              <option key={zone}>{zone}</option>
            ))}
          </SelectField>
        </div>
      )}
      <ErrorText>{hours.enabled && isInvalid && t('quiet.invalid')}</ErrorText>
    </>
  );
}
