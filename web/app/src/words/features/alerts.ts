// Text of the sidebar entries for requests, reports and unfinished setup.

import { defineWords } from '../feature';

export const t = defineWords(
  {
    requests: 'Requests',
    'reports.server': 'Server reports',
    'reports.workspace': 'Reports in {name}',
    'setup.failed': 'Message requests and the recent sign-in check could not be turned on.',
  },
  {
    de: {
      requests: 'Anfragen',
      'reports.server': 'Server-Meldungen',
      'reports.workspace': 'Meldungen in {name}',
      'setup.failed': 'Nachrichtenanfragen und die Prüfung der letzten Anmeldung ließen sich nicht einschalten.',
    },
    ar: {
      requests: 'الطلبات',
      'reports.server': 'بلاغات الخادم',
      'reports.workspace': 'بلاغات {name}',
      'setup.failed': 'تعذّر تفعيل طلبات المراسلة واشتراط تسجيل دخول حديث.',
    },
  },
);
