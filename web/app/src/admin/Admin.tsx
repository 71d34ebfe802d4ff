// The administration area. A feature adds its page with one entry in `pages`.

import type { ReactNode } from 'react';
import { ClusterPage } from '../cluster/ClusterPage';
import { BackLink, EmptyState } from '../components/EmptyState';
import { TabbedPage, type PageTab } from '../components/TabbedPage';
import { ApiKeysPage } from '../integrations/ApiKeysPage';
import { BotsPage } from '../integrations/BotsPage';
import { WebhooksPage } from '../integrations/WebhooksPage';
import { useApp } from '../model/state';
import AdminNotifications from '../notify/AdminNotifications';
import { Erasures } from '../privacy/Erasures';
import { moderationPages } from '../moderation/pages';
import { ImportPage } from '../transfer/ImportPage';
import { t as transferWords } from '../words/features/transfer';
import { say } from '../words';
import { t as accountsText } from '../words/features/accounts';
import { t as clusterWords } from '../words/features/cluster';
import { t as integrationWords } from '../words/features/integrations';
import { t as privacyWords } from '../words/features/privacy';
import { t as moderationText } from '../words/features/moderation-admin';
import { Engagement } from './Engagement';
import { Invitations } from './Invitations';
import { Overview } from './Overview';
import { t as overviewText } from '../words/features/overview';
import { ServerSettings } from './ServerSettings';
import { t as settingsText } from '../words/features/server-settings';
import { Users } from './Users';
import { SearchIndex } from './SearchIndex';

const pages = (): PageTab[] => [
  { group: 'top', path: 'overview', title: overviewText('title'), content: <Overview /> },
  { group: 'people', path: 'users', title: accountsText('users.title'), content: <Users /> },
  { group: 'people', path: 'invitations', title: say('invites.title'), content: <Invitations /> },
  { group: 'safety', path: 'security', title: settingsText('title'), content: <ServerSettings /> },
  { group: 'server', path: 'cluster', title: clusterWords('title'), content: <ClusterPage /> },
  { group: 'server', path: 'import', title: transferWords('import'), content: <ImportPage /> },
  { group: 'server', path: 'engagement', title: moderationText('engagement'), content: <Engagement /> },
  ...moderationPages('server'),
  { group: 'people', path: 'deletions', title: privacyWords('erasures'), content: <Erasures /> },
  { group: 'server', path: 'search', title: say('shortcut.search'), content: <SearchIndex /> },
  { group: 'server', path: 'notifications', title: say('notify.title'), content: <AdminNotifications /> },
  { group: 'integrations', path: 'api-keys', title: integrationWords('keys'), content: <ApiKeysPage /> },
  { group: 'integrations', path: 'webhooks', title: integrationWords('hooks'), content: <WebhooksPage /> },
  { group: 'integrations', path: 'bots', title: integrationWords('bots'), content: <BotsPage /> },
];

export default function Admin({ page }: { page: string | undefined }): ReactNode {
  const me = useApp((state) => state.people[state.me]);
  if (!me) return null;
  if (!me.admin)
    return (
      <EmptyState icon="lock" title={say('admin.title')} text={say('admin.only')}>
        <BackLink />
      </EmptyState>
    );
  return <TabbedPage title={say('admin.title')} base="/admin" tabs={pages()} current={page} />;
}
