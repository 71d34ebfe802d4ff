// Text of the sidebar entries for requests, reports, unfinished setup and unread rows that are out of view.

import { defineWords } from '../feature';

export const t = defineWords(
  {
    unread: '{count} unread',
    'unread.above': '{count} unread above',
    'unread.below': '{count} unread below',
    requests: 'Requests',
    'reports.server': 'Server reports',
    'reports.workspace': 'Reports in {name}',
    'setup.failed': 'The security settings could not be saved.',
  },
  {
    de: {
      unread: '{count} ungelesen',
      'unread.above': '{count} ungelesen weiter oben',
      'unread.below': '{count} ungelesen weiter unten',
      requests: 'Anfragen',
      'reports.server': 'Server-Meldungen',
      'reports.workspace': 'Meldungen in {name}',
      'setup.failed': 'Die Sicherheitseinstellungen ließen sich nicht speichern.',
    },
    ar: {
      unread: 'غير المقروءة: {count}',
      'unread.above': 'غير المقروءة: {count} في الأعلى',
      'unread.below': 'غير المقروءة: {count} في الأسفل',
      requests: 'الطلبات',
      'reports.server': 'بلاغات الخادم',
      'reports.workspace': 'بلاغات {name}',
      'setup.failed': 'تعذّر حفظ إعدادات الأمان.',
    },
  },
);
