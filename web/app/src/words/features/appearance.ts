// Text of the colour and layout settings.

import { defineWords } from '../feature';

export const t = defineWords(
  {
    'colours.accent': 'Custom accent colour',
    'colours.amber': 'Amber',
    'colours.graphite': 'Graphite',
    'colours.ocean': 'Ocean',
    'colours.plum': 'Plum',
    'colours.rose': 'Rose',
    'colours.sidebar': 'Custom sidebar colour',
    'colours.teal': 'Teal',
    'colours.title': 'Colour theme',
    'layout.bubble': 'Bubbles',
    'layout.compact': 'Compact',
    'layout.default': 'Default',
    'layout.title': 'Message layout',
  },
  {
    de: {
      'colours.accent': 'Eigene Akzentfarbe',
      'colours.amber': 'Bernstein',
      'colours.graphite': 'Graphit',
      'colours.ocean': 'Ozean',
      'colours.plum': 'Pflaume',
      'colours.rose': 'Rose',
      'colours.sidebar': 'Eigene Farbe der Seitenleiste',
      'colours.teal': 'Petrol',
      'colours.title': 'Farbschema',
      'layout.bubble': 'Sprechblasen',
      'layout.compact': 'Kompakt',
      'layout.default': 'Standard',
      'layout.title': 'Nachrichtenlayout',
    },
    ar: {
      'colours.accent': 'لون تمييز مخصص',
      'colours.amber': 'كهرماني',
      'colours.graphite': 'رمادي',
      'colours.ocean': 'أزرق',
      'colours.plum': 'بنفسجي',
      'colours.rose': 'وردي',
      'colours.sidebar': 'لون مخصص للشريط الجانبي',
      'colours.teal': 'فيروزي',
      'colours.title': 'نسق الألوان',
      'layout.bubble': 'فقاعات',
      'layout.compact': 'مضغوط',
      'layout.default': 'افتراضي',
      'layout.title': 'تخطيط الرسائل',
    },
  },
);
