// Slash commands and the bot badge.

import { defineWords } from '../feature';

export const t = defineWords(
  {
    bot: 'Bot',
    private: 'Only visible to you',
    running: 'Running /{command}…',
    failed: '/{command} failed. Try again.',
  },
  {
    de: {
      bot: 'Bot',
      private: 'Nur für dich sichtbar',
      running: '/{command} läuft…',
      failed: '/{command} ist fehlgeschlagen. Versuche es erneut.',
    },
    ar: {
      bot: 'بوت',
      private: 'مرئي لك فقط',
      running: 'جارٍ تنفيذ /{command}…',
      failed: 'فشل /{command}. حاول مجددًا.',
    },
  },
);
