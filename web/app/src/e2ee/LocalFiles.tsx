// The Files panel of an encrypted room. Names and keys are inside the messages, so the list is built in the browser.

import { marksOf } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { PersonName } from '../components/PersonName';
import { FileCard } from '../files/FileCard';
import { isViewable, openViewer } from '../files/Viewer';
import { useEncryptionHooks } from '../model/encryption';
import { contentOf } from '../model/message';
import { briefOf } from '../model/times';
import type { View } from '../room/useRoom';
import { say } from '../words';
import { t } from '../words/features/files';
import { HistoryProgress } from './HistoryProgress';
import { useHistory } from './useHistory';

const PAGE_FILES = 30;

export default function LocalFiles({
  view: {
    room: { state, log },
  },
}: {
  view: View;
}): ReactNode {
  useEncryptionHooks();
  const history = useHistory([state.room]);
  const [limit, setLimit] = useState(PAGE_FILES);
  const newer = (log.spans.at(-1)?.events ?? []).filter(({ seq }) => seq > (history.messages[0]?.event.seq ?? 0)).reverse();
  const files = [...newer.map((event) => ({ event, ...contentOf(event, marksOf(log, event.seq)) })), ...history.messages]
    .filter(({ event }) => !marksOf(log, event.seq).deleted)
    .flatMap(({ event, attachments = [] }) => attachments.map((attachment) => ({ event, attachment })));
  const viewable = files.map(({ attachment }) => attachment).filter(isViewable);
  return (
    <div className="files-panel">
      <ul>
        {files.slice(0, limit).map(({ event, attachment }) => (
          <li key={`${event.seq}/${attachment.id}`}>
            <FileCard
              attachment={attachment}
              detail={
                <>
                  {' '}
                  · <PersonName id={event.user} /> · {briefOf(event.at)}
                </>
              }
              onOpen={isViewable(attachment) ? (): void => openViewer(viewable, attachment) : undefined}
            />
          </li>
        ))}
      </ul>
      {history.complete && files.length === 0 && <p>{t('noFiles')}</p>}
      {files.length > limit && (
        <button type="button" className="btn btn-quiet w-full" onClick={() => setLimit(limit + PAGE_FILES)}>
          {say('form.showMore')}
        </button>
      )}
      <HistoryProgress history={history} />
    </div>
  );
}
