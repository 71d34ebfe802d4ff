// The Files panel's two views: the files of messages, and the room's folder.

import { Tabs } from 'radix-ui';
import { lazy, Suspense, type ReactNode } from 'react';
import type { View } from '../../room/useRoom';
import { t } from '../../words/features/files';
import { FilesPanel } from '../FilesPanel';

const LocalFiles = lazy(() => import('../../e2ee/LocalFiles'));
const FolderView = lazy(() => import('./FolderView'));

export function FilesTabs({ view }: { view: View }): ReactNode {
  const { room, encrypted_since: encryptedSince } = view.room.state;
  return (
    <Tabs.Root defaultValue="shared" dir={document.dir === 'rtl' ? 'rtl' : 'ltr'}>
      <Tabs.List className="files-tabs">
        <Tabs.Trigger value="shared">{t('tabShared')}</Tabs.Trigger>
        <Tabs.Trigger value="folder">{t('tabFolder')}</Tabs.Trigger>
      </Tabs.List>
      <Tabs.Content value="shared">
        <Suspense>{encryptedSince ? <LocalFiles view={view} /> : <FilesPanel view={view} />}</Suspense>
      </Tabs.Content>
      <Tabs.Content value="folder">
        <Suspense>
          <FolderView key={room} room={room} encrypted={Boolean(encryptedSince)} />
        </Suspense>
      </Tabs.Content>
    </Tabs.Root>
  );
}
