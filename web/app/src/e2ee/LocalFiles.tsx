// The Files panel of an encrypted room. Names and keys are inside the messages, so the list is built in the browser.

import { marksOf } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { Gallery, type GalleryKind } from '../files/Gallery';
import { LinkList, linksOf } from '../files/Links';
import { eventsAfter, isListed, sharedBy, sharedIn } from '../files/shared';
import { useEncryptionHooks } from '../model/encryption';
import type { View } from '../room/useRoom';
import { say } from '../words';
import { t } from '../words/features/files';
import { HistoryProgress } from './HistoryProgress';
import { useHistory } from './useHistory';

const PAGE_FILES = 30;

export default function LocalFiles({ view, kind }: { view: View; kind: GalleryKind }): ReactNode {
  const { state, log } = view.room;
  useEncryptionHooks();
  const history = useHistory([state.room]);
  const [limit, setLimit] = useState(PAGE_FILES);
  const listed = history.messages.flatMap(({ event, attachments }) => sharedBy(event, attachments));
  const files = [...sharedIn(log, eventsAfter(log, history.messages[0]?.event.seq)), ...listed].filter(
    ({ seq, attachment }) => !marksOf(log, seq).deleted && isListed(attachment, kind),
  );
  const links =
    kind === 'links'
      ? linksOf(
          log,
          history.messages.map(({ event, text }) => ({ ...event, text })),
        )
      : null;
  const count = (links ?? files).length;
  return (
    <div className="files-panel">
      {links ? <LinkList links={links.slice(0, limit)} /> : <Gallery entries={files.slice(0, limit)} grid={kind === 'media'} />}
      {history.complete && count === 0 && <p>{t(`empty.${kind}`)}</p>}
      {count > limit && (
        <button type="button" className="btn btn-quiet w-full" onClick={() => setLimit(limit + PAGE_FILES)}>
          {say('form.showMore')}
        </button>
      )}
      <HistoryProgress history={history} />
    </div>
  );
}
