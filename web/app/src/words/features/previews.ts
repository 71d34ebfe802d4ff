// Words of link previews.

import { defineWords } from '../feature';

export const t = defineWords({ remove: 'Remove preview' }, { de: { remove: 'Vorschau entfernen' }, ar: { remove: 'إزالة المعاينة' } });
