// Text of the retention settings.

import { defineWords } from '../feature';

export const t = defineWords(
  {
    timer: 'Disappearing messages',
    timerHint: 'Applies to messages sent from now on.',
    off: 'Off',
    maxAge: 'Keep messages',
    maxAgeHint: 'Older messages and their files are deleted for everyone.',
    workspaceHint: 'Applies to every channel, and to a tenant’s groups and direct messages. Each can set a shorter time.',
    inheritedHint: 'The workspace keeps messages for at most {time}.',
    forever: 'Forever',
    inherited: 'As set by the workspace',
    confirmTitle: 'Delete messages older than {time}?',
    confirmText: 'This includes existing and pinned messages. It starts now and cannot be undone.',
    confirm: 'Delete older messages',
  },
  {
    de: {
      timer: 'Selbstlöschende Nachrichten',
      timerHint: 'Gilt für Nachrichten, die ab jetzt gesendet werden.',
      off: 'Aus',
      maxAge: 'Nachrichten aufbewahren',
      maxAgeHint: 'Ältere Nachrichten und ihre Dateien werden für alle gelöscht.',
      workspaceHint: 'Gilt für alle Kanäle sowie die Gruppen und Direktnachrichten eines Mandanten. Kürzere Fristen sind dort möglich.',
      inheritedHint: 'Der Arbeitsbereich bewahrt Nachrichten höchstens {time} auf.',
      forever: 'Unbegrenzt',
      inherited: 'Wie im Arbeitsbereich',
      confirmTitle: 'Nachrichten löschen, die älter als {time} sind?',
      confirmText: 'Das betrifft auch vorhandene und angeheftete Nachrichten. Es beginnt sofort und lässt sich nicht rückgängig machen.',
      confirm: 'Ältere Nachrichten löschen',
    },
    ar: {
      timer: 'الرسائل ذاتية الاختفاء',
      timerHint: 'يسري على الرسائل المرسلة من الآن.',
      off: 'متوقف',
      maxAge: 'الاحتفاظ بالرسائل',
      maxAgeHint: 'تُحذف الرسائل الأقدم وملفاتها لدى الجميع.',
      workspaceHint: 'يسري على كل القنوات، وعلى مجموعات المستأجر ورسائله المباشرة. يمكن لكل منها تحديد مدة أقصر.',
      inheritedHint: 'أقصى مدة احتفاظ في مساحة العمل: {time}.',
      forever: 'دائمًا',
      inherited: 'حسب مساحة العمل',
      confirmTitle: 'هل تريد حذف الرسائل الأقدم من {time}؟',
      confirmText: 'يشمل ذلك الرسائل الحالية والمثبتة. يبدأ الحذف الآن ولا يمكن التراجع عنه.',
      confirm: 'حذف الرسائل الأقدم',
    },
  },
);
