// Below a message that is still queued or was refused: why, and what its author can do.

import type { Entry } from '@hubbub/sdk';
import { useEffect, useState, type ReactNode } from 'react';
import { Icon, type IconName } from '../components/Icon';
import { FILE_GONE } from '../files/requireFiles';
import { useCanPublish } from '../model/moderation';
import { useApp } from '../model/state';
import { useActions } from '../room/actions';
import type { SlotProps } from '../room/extensions';
import { say } from '../words';
import { refusal } from '../words/errors';
import { t } from '../words/features/unsent';

/** While online, every message is queued for a moment, and its row must not change height. */
const DELAY_MS = 2_000;

export function UnsentTools({ entry, event }: SlotProps['unsentFooter']): ReactNode {
  const actions = useActions();
  const canPublish = useCanPublish(entry.room);
  const isOffline = useApp(({ awaySince }) => awaySince > 0);
  const [isLate, setLate] = useState(false);
  useEffect(() => {
    const timer = setTimeout(() => setLate(true), DELAY_MS);
    return () => clearTimeout(timer);
  }, []);
  const failed = entry.state === 'failed';
  if (!failed && !isOffline && !isLate) return null;
  return (
    <div
      role={failed ? 'alert' : undefined}
      className={`mt-1 flex flex-wrap items-center gap-2 text-sm ${failed ? 'text-danger' : 'text-ink-2'}`}
    >
      <span className="flex items-center gap-2">
        {failed && <Icon name="alert" size={16} />}
        {failed ? `${t('failed')} ${reasonOf(entry)}` : t('queued')}
      </span>
      <span className="flex flex-wrap gap-2">
        {failed && <Tool icon="retry" label={say('again')} onClick={() => actions.retry(entry.cmid)} />}
        {canPublish && <Tool icon="pen" label={say('edit')} onClick={() => actions.edit(event)} />}
        <Tool icon="trash" label={say('delete')} onClick={() => actions.discard(entry.cmid)} />
      </span>
    </div>
  );
}

/** An upload's error is shown with its file. */
function reasonOf({ error, uploads }: Entry): string {
  if (!error || uploads) return '';
  return error.code === FILE_GONE ? t('upload.gone') : refusal(error);
}

function Tool({ icon, label, onClick }: { icon: IconName; label: string; onClick: () => void }): ReactNode {
  return (
    <button type="button" className="btn btn-quiet min-h-8 px-2.5 text-xs pointer-coarse:min-h-11" onClick={onClick}>
      <Icon name={icon} size={14} className="max-sm:hidden" />
      {label}
    </button>
  );
}
