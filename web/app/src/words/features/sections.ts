// Words of sidebar sections.

import { defineWords } from '../feature';

export const t = defineWords(
  {
    hint: 'Only you see your sections. Drag a conversation into one, or choose “Move to section” in its menu.',
    name: 'Section name',
    create: 'Create',
    rename: 'Rename section',
    up: 'Move up',
    down: 'Move down',
    delete: 'Delete section',
    deleteTitle: 'Delete the section “{name}”?',
    deleteText: 'Its conversations return to their usual place in the sidebar.',
  },
  {
    de: {
      hint: 'Nur du siehst deine Abschnitte. Ziehe eine Unterhaltung hinein oder wähle in ihrem Menü „In Abschnitt verschieben“.',
      name: 'Name des Abschnitts',
      create: 'Erstellen',
      rename: 'Abschnitt umbenennen',
      up: 'Nach oben',
      down: 'Nach unten',
      delete: 'Abschnitt löschen',
      deleteTitle: 'Abschnitt „{name}“ löschen?',
      deleteText: 'Seine Unterhaltungen kehren an ihren üblichen Platz in der Seitenleiste zurück.',
    },
    ar: {
      hint: 'أقسامك لا يراها غيرك. اسحب محادثة إلى قسم، أو اختر «نقل إلى قسم» من قائمتها.',
      name: 'اسم القسم',
      create: 'إنشاء',
      rename: 'إعادة تسمية القسم',
      up: 'نقل لأعلى',
      down: 'نقل لأسفل',
      delete: 'حذف القسم',
      deleteTitle: 'حذف القسم «{name}»؟',
      deleteText: 'تعود محادثاته إلى مكانها المعتاد في الشريط الجانبي.',
    },
  },
);
