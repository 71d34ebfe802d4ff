// Registers the components that show unsent messages. They load after the first paint.

import type { Feature } from '../room/extensions';
import { chunk } from '../shell/lazy';

const parts = chunk(() => import('./parts'));

export const SignOutPrompt = parts.lazy((module) => module.SignOutPrompt);

export const unsent: Feature = {
  slots: {
    abovePage: parts.optional<object>((module) => module.NotSentNotice),
    aboveComposer: parts.optional((module) => module.ReportListedRange),
    offlineNote: parts.optional<object>((module) => module.WaitingCount),
    unsentFooter: parts.optional((module) => module.UnsentTools),
  },
};
