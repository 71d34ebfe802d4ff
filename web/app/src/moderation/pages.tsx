// The pages that workspace settings and the administration area share.

import type { ModerationScope } from '@hubbub/sdk';
import type { PageTab } from '../components/TabbedPage';
import { t as common } from '../words/features/moderation';
import { t } from '../words/features/moderation-admin';
import { AuditLog } from './AuditLog';
import { ModerationPage } from './ModerationPage';

export const moderationPages = (scope: ModerationScope): PageTab[] => [
  { path: 'moderation', title: common('moderation'), content: <ModerationPage scope={scope} /> },
  { path: 'audit', title: t('audit'), content: <AuditLog scope={scope} /> },
];
