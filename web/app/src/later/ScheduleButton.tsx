// The composer's button that schedules the draft.

import { useState, type ReactNode } from 'react';
import { DialogBoundary } from '../components/boundaries';
import { Icon } from '../components/Icon';
import { isStaged, useFiles } from '../files/store';
import { isEncrypted } from '../model/encryption';
import { useHasDraft } from '../room/drafts';
import type { SlotProps } from '../room/extensions';
import { lazy } from '../shell/lazy';
import { say } from '../words';

const ScheduleDialog = lazy(() => import('./ScheduleDialog'));

type Props = SlotProps['sendOption'];

/** A phone's composer has no width to spare, so the button appears above it once there is a draft. */
const FLOATING =
  'end-1 bottom-full border-line max-sm:absolute max-sm:mb-1 max-sm:rounded-full max-sm:border max-sm:bg-raised max-sm:disabled:hidden';

export function ScheduleButton(props: Props): ReactNode {
  const [open, setOpen] = useState(false);
  const hasText = useHasDraft(props.composer);
  const hasFiles = useFiles(({ uploads }) => uploads.some((upload) => isStaged(upload, props.composer)));
  if (isEncrypted(props.room)) return null;
  return (
    <>
      <button
        type="button"
        className={`icon-btn disabled:opacity-50 ${FLOATING}`}
        aria-label={say('later.schedule')}
        title={say('later.schedule')}
        aria-haspopup="dialog"
        disabled={!hasText && !hasFiles}
        onClick={() => setOpen(true)}
      >
        <Icon name="clock" />
      </button>
      {open && (
        <DialogBoundary onClose={() => setOpen(false)}>
          <ScheduleDialog {...props} onClose={() => setOpen(false)} />
        </DialogBoundary>
      )}
    </>
  );
}
