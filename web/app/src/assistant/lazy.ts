// The assistant's parts of the room view. The room stays usable if they cannot be loaded.

import { lazy } from 'react';
import type { DockProps } from './Dock';

export const AssistantDock = lazy(() => import('./Dock').catch(() => ({ default: (_props: DockProps): null => null })));
