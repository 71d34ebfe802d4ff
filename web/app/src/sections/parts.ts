// What the sidebar loads lazily, as one chunk.

import { chunk } from '../shell/lazy';

export { SectionTools } from './SectionTools';
export { toggleSection } from './sync';

/** Only users with sections of their own download the menu library. */
export const SectionMenu = chunk(() => import('./SectionMenu')).optional((module) => module.SectionMenu);
