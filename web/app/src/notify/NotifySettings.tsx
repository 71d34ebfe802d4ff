// The Notifications tab of the settings. Every change is saved at once.

import type { UpdateNotifyPreferences } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { ErrorText, Field } from '../components/Form';
import { Pending } from '../components/List';
import { Toggle } from '../components/Toggle';
import { useBusy } from '../rooms/useBusy';
import { splitWords } from '../words';
import { t } from '../words/features/notify';
import { DeviceSettings } from './DeviceSettings';
import { EmailSettings } from './EmailSettings';
import { LevelField } from './LevelField';
import { usePreferences } from './preferences';
import { PauseField, QuietHoursFields } from './Schedule';
import { isSoundOn, playMessageSound, setSoundOn } from './sound';

export default function NotifySettings(): ReactNode {
  const { preferences, source, update } = usePreferences();
  const { error, run } = useBusy();
  const [draft, setDraft] = useState<string | null>(null);
  const [sound, setSound] = useState(isSoundOn);
  const changeSound = (on: boolean): void => {
    setSoundOn(on);
    setSound(on);
    if (on) playMessageSound();
  };
  if (!preferences) return <Pending source={source} />;
  const save = (change: UpdateNotifyPreferences): void => void run(() => update(change));
  const saveKeywords = async (): Promise<void> => {
    if (draft === null) return;
    await update({ keywords: draft.split(/[,،，、]/).flatMap(splitWords) });
    setDraft((current) => (current === draft ? null : current));
  };
  return (
    <div className="space-y-4">
      <DeviceSettings />
      <Toggle label={t('sound')} hint={t('sound.hint')} checked={sound} onChange={changeSound} />
      <LevelField level={preferences.level} hint={t('level.hint')} onChange={(level) => save({ level })} />
      <Field
        label={t('keywords')}
        hint={t('keywords.hint')}
        value={draft ?? preferences.keywords.join(', ')}
        onChange={(event) => setDraft(event.target.value)}
        onBlur={() => void run(saveKeywords, { bad_request: t('keywords.tooMany') })}
        onKeyDown={(event) => {
          if (event.key === 'Enter' && !event.nativeEvent.isComposing) void run(saveKeywords, { bad_request: t('keywords.tooMany') });
        }}
      />
      <ErrorText>{error}</ErrorText>
      <PauseField until={preferences.paused_until} onChange={(until) => save({ paused_until: until })} />
      <QuietHoursFields stored={preferences.quiet_hours} onChange={(hours) => save({ quiet_hours: hours })} />
      <Toggle
        label={t('previews')}
        hint={t('previews.hint')}
        checked={preferences.hide_previews}
        onChange={(hide) => save({ hide_previews: hide })}
      />
      <EmailSettings digest={preferences.email_digest} onDigest={(digest) => save({ email_digest: digest })} />
    </div>
  );
}
