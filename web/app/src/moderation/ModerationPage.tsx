// The moderation page of a workspace or of the server.

import type { ModerationScope } from '@hubbub/sdk';
import { Tabs } from 'radix-ui';
import type { ReactNode } from 'react';
import { spoken } from '../words';
import { t as common } from '../words/features/moderation';
import { t } from '../words/features/moderation-admin';
import { ReportQueue } from './ReportQueue';
import { Rules } from './Rules';
import { Sanctions } from './Sanctions';

export function ModerationPage({ scope }: { scope: ModerationScope }): ReactNode {
  const sections = [
    { name: 'reports', content: <ReportQueue scope={scope} resolved={false} /> },
    { name: 'resolved', content: <ReportQueue scope={scope} resolved /> },
    { name: 'rules', content: <Rules scope={scope} /> },
    { name: 'sanctions', content: <Sanctions scope={scope} /> },
  ] as const;
  return (
    <Tabs.Root defaultValue="reports" dir={spoken().direction}>
      <Tabs.List aria-label={common('moderation')} className="-mt-2 mb-4 flex flex-wrap border-b border-line md:gap-2">
        {sections.map(({ name }) => (
          <Tabs.Trigger key={name} value={name} className="tab">
            {t(name)}
          </Tabs.Trigger>
        ))}
      </Tabs.List>
      {sections.map(({ name, content }) => (
        <Tabs.Content key={name} value={name} tabIndex={-1} className="space-y-4 outline-none">
          {content}
        </Tabs.Content>
      ))}
    </Tabs.Root>
  );
}
