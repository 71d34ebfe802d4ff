// Streamed messages and buttons of bots.

import { defineWords } from '../feature';

export const t = defineWords(
  {
    writing: '{name} is writing…',
    buttons: 'Actions',
    sent: 'Sent: {label}',
    gone: 'This button is no longer available.',
    interrupted: 'The bot stopped before it finished this message.',
  },
  {
    de: {
      writing: '{name} schreibt…',
      buttons: 'Aktionen',
      sent: 'Gesendet: {label}',
      gone: 'Diese Schaltfläche ist nicht mehr verfügbar.',
      interrupted: 'Der Bot hat diese Nachricht nicht zu Ende geschrieben.',
    },
    ar: {
      writing: '{name} يكتب…',
      buttons: 'الإجراءات',
      sent: 'تم الإرسال: {label}',
      gone: 'لم يعد هذا الزر متاحًا.',
      interrupted: 'توقف البوت قبل إكمال هذه الرسالة.',
    },
  },
);
