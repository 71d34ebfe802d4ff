// The Files panel's tabs: the files, media and links of messages, and the room's folder.

import { Tabs } from 'radix-ui';
import { useState, type ReactNode } from 'react';
import type { View } from '../../room/useRoom';
import { Boundary } from '../../shell/Boundary';
import { lazy } from '../../shell/lazy';
import { t } from '../../words/features/files';
import { FilesPanel } from '../FilesPanel';

const LocalFiles = lazy(() => import('../../e2ee/LocalFiles'));
const FolderView = lazy(() => import('./FolderView'));
const LinksPanel = lazy(() => import('../Links'));

const KINDS = ['all', 'media', 'links'] as const;

export function FilesTabs({ view }: { view: View }): ReactNode {
  const { room, encrypted_since: encryptedSince } = view.room.state;
  const [tab, setTab] = useState('all');
  const kind = KINDS.find((each) => each === tab);
  return (
    <Tabs.Root value={tab} onValueChange={setTab} dir={document.dir === 'rtl' ? 'rtl' : 'ltr'}>
      <Tabs.List className="files-tabs">
        {KINDS.map((each) => (
          <Tabs.Trigger key={each} value={each}>
            {t(`tab.${each}`)}
          </Tabs.Trigger>
        ))}
        <Tabs.Trigger value="folder">{t('tabFolder')}</Tabs.Trigger>
      </Tabs.List>
      {/* One element for all three, so that an encrypted room's history is downloaded once. */}
      {kind && (
        <Tabs.Content value={kind}>
          <Boundary>
            {encryptedSince ? (
              <LocalFiles view={view} kind={kind} />
            ) : kind === 'links' ? (
              <LinksPanel view={view} />
            ) : (
              <FilesPanel view={view} kind={kind} />
            )}
          </Boundary>
        </Tabs.Content>
      )}
      <Tabs.Content value="folder">
        <Boundary>
          <FolderView key={room} room={room} encrypted={Boolean(encryptedSince)} />
        </Boundary>
      </Tabs.Content>
    </Tabs.Root>
  );
}
