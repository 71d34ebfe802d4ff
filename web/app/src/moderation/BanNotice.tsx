// Shows a banned user the moderator's reason.

import type { ReactNode } from 'react';
import { Dialog } from '../components/Dialog';
import { t } from '../words/features/moderation';

export interface Ban {
  /** The name of the workspace, channel or group. */
  name: string;
  reason: string;
}

export default function BanNotice({ ban: { name, reason }, onClose }: { ban: Ban; onClose: () => void }): ReactNode {
  return (
    <Dialog title={t('banned.title', { name })} onClose={onClose}>
      <p className="text-sm text-ink-2">{t(reason ? 'banned.reason' : 'banned.noReason')}</p>
      {reason && (
        <blockquote dir="auto" className="mt-2 rounded-lg border border-line bg-panel px-3 py-2 wrap-anywhere">
          {reason}
        </blockquote>
      )}
    </Dialog>
  );
}
