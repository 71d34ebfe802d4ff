// Text of the emoji picker.

import { defineWords } from '../feature';

export const t = defineWords(
  {
    activities: 'Activities',
    find: 'Search emoji',
    flags: 'Flags',
    food: 'Food',
    found: 'Search results',
    nature: 'Nature',
    none: 'No emoji found',
    objects: 'Objects',
    people: 'People',
    recent: 'Recent',
    smileys: 'Smileys',
    symbols: 'Symbols',
    travel: 'Travel',
  },
  {
    de: {
      activities: 'Aktivitäten',
      find: 'Emoji suchen',
      flags: 'Flaggen',
      food: 'Essen und Trinken',
      found: 'Suchergebnisse',
      nature: 'Natur',
      none: 'Nichts gefunden',
      objects: 'Dinge',
      people: 'Menschen',
      recent: 'Zuletzt benutzt',
      smileys: 'Smileys',
      symbols: 'Symbole',
      travel: 'Reisen',
    },
    ar: {
      activities: 'أنشطة',
      find: 'البحث عن رمز تعبيري',
      flags: 'أعلام',
      food: 'طعام وشراب',
      found: 'النتائج',
      nature: 'طبيعة',
      none: 'لا توجد نتائج',
      objects: 'أشياء',
      people: 'أشخاص',
      recent: 'المستخدمة مؤخرًا',
      smileys: 'وجوه',
      symbols: 'رموز',
      travel: 'سفر',
    },
  },
);
