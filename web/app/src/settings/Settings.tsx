// The user's settings dialog.

import { Tabs } from 'radix-ui';
import { lazy, Suspense, type ReactNode } from 'react';
import { Dialog } from '../components/Dialog';
import { useEncryptionHooks } from '../model/encryption';
import { YourData } from '../privacy/YourData';
import { BlockedUsers } from '../moderation/Blocked';
import { t as encryptionText } from '../words/features/e2ee';
import { t as moderationText } from '../words/features/moderation';
import { say, spoken } from '../words';
import { t as privacyWords } from '../words/features/privacy';
import { t as identityText } from '../words/features/identity';
import { Password } from './Password';
import { Preferences } from './Preferences';
import { Profile } from './Profile';

/** Name, title and content. A feature adds its tab with one entry. */
const TABS = [
  ['preferences', (): string => say('preferences.title'), Preferences],
  ['profile', (): string => say('profile.title'), Profile],
  ['password', (): string => say('password.title'), Password],
  ['security', (): string => identityText('title'), lazy(() => import('../identity/Security'))],
  ['encryption', (): string => encryptionText('title'), lazy(() => import('../e2ee/Recovery'))],
  ['data', (): string => privacyWords('title'), YourData],
  ['blocked', (): string => moderationText('blocked'), BlockedUsers],
  ['notifications', (): string => say('notify.title'), lazy(() => import('../notify/NotifySettings'))],
] as const;
export type SettingsTab = (typeof TABS)[number][0];

export default function Settings({
  tab,
  onTab,
  onClose,
}: {
  tab: SettingsTab;
  onTab: (tab: SettingsTab) => void;
  onClose: () => void;
}): ReactNode {
  const hasKeys = useEncryptionHooks((hooks) => hooks.reveal !== undefined);
  const tabs = TABS.filter(([name]) => name !== 'encryption' || hasKeys);
  return (
    <Dialog title={say('settings.title')} wide top onClose={onClose}>
      <Tabs.Root value={tab} onValueChange={(value) => onTab(value as SettingsTab)} dir={spoken().direction}>
        <Tabs.List aria-label={say('settings.title')} className="-mx-5 -mt-2 mb-4 flex flex-wrap gap-x-2 border-b border-line px-3">
          {tabs.map(([name, title]) => (
            <Tabs.Trigger key={name} value={name} className="tab">
              {title()}
            </Tabs.Trigger>
          ))}
        </Tabs.List>
        {tabs.map(([name, , Content]) => (
          <Tabs.Content key={name} value={name} tabIndex={-1} className="outline-none">
            <Suspense>
              <Content />
            </Suspense>
          </Tabs.Content>
        ))}
      </Tabs.Root>
    </Dialog>
  );
}
