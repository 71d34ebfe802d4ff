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
    commentOnly: 'Forward the comment instead',
    'commentOnly.hint': 'The recipients then do not see the original.',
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
      commentOnly: 'Stattdessen den Kommentar weiterleiten',
      'commentOnly.hint': 'Die Empfänger sehen das Original dann nicht.',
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
      commentOnly: 'إعادة توجيه التعليق بدلًا منها',
      'commentOnly.hint': 'لن يرى المستلمون الرسالة الأصلية.',
      sent: 'أُعيد توجيهها إلى {room}',
      forwarded: 'مُعاد توجيهها',
      unavailable: 'لم تعد الرسالة الأصلية متاحة.',
      linked: 'رسالة مرتبطة',
    },
  },
);
