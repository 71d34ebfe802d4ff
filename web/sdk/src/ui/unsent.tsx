// What a member's own message shows until the server has it: its uploads, its state, and the ways to edit, retry or discard it.

import { useCallback, useState, useSyncExternalStore, type ReactElement } from 'react';
import { errorFrom } from '../codes';
import { fallbackText } from '../fallback-text';
import type { PendingUpload } from '../pending-uploads';
import { Choice } from './choice';
import { Composer } from './composer';
import { Icon } from './icon-button';
import { focusList, Panel } from './message-actions';
import { useRoomView, type DisplayedMessage, type RoomView } from './room';
import { useSettings } from './root';
import { useRequest } from './use-request';

type Member = NonNullable<RoomView['member']>;

/** It stays mounted after the message has left, so that an edit in progress can still be saved. */
export function Unsent({ message, member }: { message: DisplayedMessage; member: Member }): ReactElement {
  const { key, text, status, queued, error } = message;
  const { labels } = useSettings();
  const { rights } = useRoomView();
  const { outcome, run } = useRequest();
  const [row, setRow] = useState<Element | null>(null);
  const names = fallbackText(message.uploads ?? message.attachments ?? []);
  const close = (): void => {
    focusList(row);
    setRow(null);
  };
  const choices = (
    <>
      {rights.post && !row && <Choice label={labels.edit} onClick={({ currentTarget }) => setRow(currentTarget.closest('article'))} />}
      <Choice label={labels.discard} onClick={() => run(member.discard(key))} />
    </>
  );
  return (
    <>
      {status === 'pending' && (
        <small className="hubbub-note hubbub-pending">
          {labels.sending}
          {queued && choices}
        </small>
      )}
      {error && (
        <div className="hubbub-note">
          <span role="alert" className="hubbub-error">
            {labels.notSent(error)}
          </span>
          <Choice label={labels.retry} onClick={() => run(member.retry(key))} />
          {choices}
        </div>
      )}
      {row && (
        <Panel label={labels.editMessage} onClose={close}>
          <Composer
            editing={text === names ? '' : text}
            mayBeEmpty={names !== ''}
            onSend={async (edited) => {
              if (error || edited.text !== text) await member.editUnsent(key, edited.text);
              close();
            }}
          />
          <Choice label={labels.cancel} onClick={close} />
        </Panel>
      )}
      {outcome}
    </>
  );
}

/** Has a progress bar only in the tab that uploads it. */
export function PendingFile({ cmid, file, member }: { cmid: string; file: PendingUpload; member: Member }): ReactElement {
  const { labels } = useSettings();
  const { outboxFiles } = member;
  const subscribe = useCallback((listener: () => void) => outboxFiles.queue.on('change', listener), [outboxFiles]);
  const read = (): number | undefined => outboxFiles.uploadOf(cmid, file.index)?.storedBytes;
  const storedBytes = useSyncExternalStore(subscribe, read, read);
  return (
    <span className="hubbub-file">
      <Icon name="file" />
      <bdi>{file.name}</bdi>
      {file.error && file.willRetry && <small role="alert">{labels.failed(errorFrom(file.error))}</small>}
      {!file.error && storedBytes !== undefined && <progress max={file.size} value={storedBytes} aria-label={file.name} />}
    </span>
  );
}
