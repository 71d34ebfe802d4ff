// The user's settings dialog.

import { Tabs } from 'radix-ui';
import { Fragment, type ReactNode } from 'react';
import { Dialog } from '../components/Dialog';
import { useEncryptionHooks } from '../model/encryption';
import { YourData } from '../privacy/YourData';
import { BlockedUsers } from '../moderation/Blocked';
import { Boundary } from '../shell/Boundary';
import { lazy } from '../shell/lazy';
import { t as encryptionText } from '../words/features/e2ee';
import { t as moderationText } from '../words/features/moderation';
import { say, spoken } from '../words';
import { t as navigationText } from '../words/features/navigation';
import { t as privacyWords } from '../words/features/privacy';
import { t as identityText } from '../words/features/identity';
import { Password } from './Password';
import { Preferences } from './Preferences';
import { Profile } from './Profile';

const GROUPS = ['general', 'account', 'privacy'] as const;

/** Name, group, title and content. A feature adds its tab with one entry. */
const TABS = [
  ['preferences', 'general', (): string => say('preferences.title'), Preferences],
  ['profile', 'general', (): string => say('profile.title'), Profile],
  ['notifications', 'general', (): string => say('notify.title'), lazy(() => import('../notify/NotifySettings'))],
  ['password', 'account', (): string => say('password.title'), Password],
  ['security', 'account', (): string => identityText('title'), lazy(() => import('../identity/Security'))],
  ['encryption', 'account', (): string => encryptionText('title'), lazy(() => import('../e2ee/Recovery'))],
  ['data', 'privacy', (): string => privacyWords('title'), YourData],
  ['blocked', 'privacy', (): string => moderationText('blocked'), BlockedUsers],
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
  const inGroup = (group: string): typeof tabs => tabs.filter((each) => each[1] === group);
  return (
    <Dialog title={say('settings.title')} wide="extra" top onClose={onClose}>
      <Tabs.Root
        value={tab}
        onValueChange={(value) => onTab(value as SettingsTab)}
        dir={spoken().direction}
        orientation="vertical"
        className="items-start gap-6 sm:flex"
      >
        <div className="-mx-5 mb-4 border-b border-line px-5 pb-4 sm:hidden">
          <select
            className="field font-medium"
            aria-label={navigationText('section')}
            value={tab}
            onChange={(event) => onTab(event.target.value as SettingsTab)}
          >
            {GROUPS.map((group) => (
              <optgroup key={group} label={navigationText(group)}>
                {inGroup(group).map(([name, , title]) => (
                  <option key={name} value={name}>
                    {title()}
                  </option>
                ))}
              </optgroup>
            ))}
          </select>
        </div>
        <Tabs.List aria-label={say('settings.title')} className="sticky top-0 -ms-3 flex w-42 shrink-0 flex-col max-sm:hidden">
          {GROUPS.map((group) => (
            <Fragment key={group}>
              <span aria-hidden="true" className="tab-group">
                {navigationText(group)}
              </span>
              {inGroup(group).map(([name, , title]) => (
                <Tabs.Trigger
                  key={name}
                  value={name}
                  className="menu-item rounded-lg px-3 font-medium text-ink-2 -outline-offset-2 aria-selected:bg-accent-soft aria-selected:text-accent-text"
                >
                  {title()}
                </Tabs.Trigger>
              ))}
            </Fragment>
          ))}
        </Tabs.List>
        {tabs.map(([name, , , Content]) => (
          <Tabs.Content key={name} value={name} tabIndex={-1} className="min-w-0 flex-1 outline-none">
            <Boundary>
              <Content />
            </Boundary>
          </Tabs.Content>
        ))}
      </Tabs.Root>
    </Dialog>
  );
}
