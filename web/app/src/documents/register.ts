// Registers the documents panel and the timeline's entry for a new document.

import type { Feature } from '../room/extensions';
import { lazy, optional } from '../shell/lazy';
import { say } from '../words';
import { isAnnouncement } from './announcement';

export const documents: Feature = {
  systemMessage: {
    when: isAnnouncement,
    Component: optional(() => import('./DocumentHistory')),
  },
  panel: {
    name: 'documents',
    icon: 'document',
    label: () => say('documents'),
    group: 'content',
    Component: lazy(() => import('./DocumentsPanel')),
  },
};
