// The side panel with a room's files, newest first.

import { marksOf, messageOf, type Attachment, type UserId } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { Icon } from '../components/Icon';
import { Pending } from '../components/List';
import { PersonName } from '../components/PersonName';
import { briefOf } from '../model/times';
import { useLoad } from '../model/useLoad';
import { useActions } from '../room/actions';
import type { View } from '../room/useRoom';
import { say } from '../words';
import { t } from '../words/features/files';
import { FileCard } from './FileCard';
import { formatSize } from './format';
import { useFileService } from './service';
import { isViewable, openViewer } from './Viewer';

interface Entry {
  seq: number;
  user: UserId;
  at: number;
  attachment: Attachment;
}

export function FilesPanel({ view }: { view: View }): ReactNode {
  const { api, files } = useFileService();
  const actions = useActions();
  const { state, log } = view.room;
  const [earlier, setEarlier] = useState<{ entries: Entry[]; before?: number }>({ entries: [] });
  const page = useLoad(`${state.room}/${earlier.before}`, async () => {
    const loaded = await api.list(state.room, { before: earlier.before });
    for (const { file } of loaded.files) files.put(file);
    return loaded;
  });
  const { data: usage } = useLoad('usage', () => api.usage());
  const listed = [
    ...earlier.entries,
    ...(page.data?.files ?? []).map(({ seq, file }) => ({ seq, user: file.owner, at: file.created_at, attachment: file.attachment })),
  ];
  // Messages that arrived after the list was read.
  const newer = (log.spans.at(-1)?.events ?? []).filter(({ seq }) => seq > (listed[0]?.seq ?? 0)).reverse();
  const live = newer.flatMap((event) => (messageOf(event)?.attachments ?? []).map((attachment) => ({ ...event, attachment })));
  const entries = [...live, ...listed].filter(({ seq }) => !marksOf(log, seq).deleted);
  const viewable = entries.map(({ attachment }) => attachment).filter(isViewable);
  const before = page.data?.before;
  return (
    <div className="files-panel">
      <ul>
        {entries.map(({ seq, user, at, attachment }) => (
          <li key={`${seq}/${attachment.id}`}>
            <FileCard
              attachment={attachment}
              detail={
                <>
                  {' '}
                  · <PersonName id={user} /> · {briefOf(at)}
                </>
              }
              onOpen={isViewable(attachment) ? (): void => openViewer(viewable, attachment) : undefined}
            >
              <button
                type="button"
                className="icon-btn"
                aria-label={t('showMessage')}
                title={t('showMessage')}
                onClick={() => actions.jump(seq)}
              >
                <Icon name="chat" size={18} />
              </button>
            </FileCard>
          </li>
        ))}
      </ul>
      {page.data ? entries.length === 0 && <p>{t('noFiles')}</p> : <Pending source={page} />}
      {before && (
        <button type="button" className="btn btn-quiet w-full" onClick={() => setEarlier({ entries: listed, before })}>
          {say('form.showMore')}
        </button>
      )}
      {usage && usage.quota_bytes > 0 && <p>{t('usage', { used: formatSize(usage.used_bytes), quota: formatSize(usage.quota_bytes) })}</p>}
    </div>
  );
}
