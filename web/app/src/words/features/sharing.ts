// Text of forwarding and of previews of links to messages.

import { defineWords } from '../feature';

export const t = defineWords(
  {
    forward: 'Forward',
    title: 'Forward message',
    private: 'This conversation is private. The recipients will see the message, its author and its files.',
    to: 'Forward to',
    change: 'Change',
    comment: 'Comment (optional)',
    sent: 'Forwarded to {room}',
    forwarded: 'Forwarded',
    unavailable: 'The original message is no longer available.',
    linked: 'Linked message',
  },
  {
    de: {
      forward: 'Weiterleiten',
      title: 'Nachricht weiterleiten',
      private: 'Diese Unterhaltung ist privat. Die Empfänger sehen die Nachricht, ihre Dateien und wer sie geschrieben hat.',
      to: 'Weiterleiten an',
      change: 'Ändern',
      comment: 'Kommentar (optional)',
      sent: 'An {room} weitergeleitet',
      forwarded: 'Weitergeleitet',
      unavailable: 'Die ursprüngliche Nachricht ist nicht mehr verfügbar.',
      linked: 'Verlinkte Nachricht',
    },
    ar: {
      forward: 'إعادة توجيه',
      title: 'إعادة توجيه الرسالة',
      private: 'هذه المحادثة خاصة. سيرى المستلمون الرسالة وكاتبها وملفاتها.',
      to: 'إعادة التوجيه إلى',
      change: 'تغيير',
      comment: 'تعليق (اختياري)',
      sent: 'أُعيد توجيهها إلى {room}',
      forwarded: 'مُعاد توجيهها',
      unavailable: 'لم تعد الرسالة الأصلية متاحة.',
      linked: 'رسالة مرتبطة',
    },
  },
);
