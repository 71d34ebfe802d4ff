// The field in which a user writes a message.

import { createContext, useContext, useEffect, useRef, useState, type KeyboardEvent, type ReactElement } from 'react';
import { acceptFiles } from '../browser/dropped-files';
import { enterSendsByDefault, isSendKey } from '../browser/send-key';
import type { RequestError } from '../codes';
import type { Attachment, OutgoingMessage } from '../types';
import type { UploadOptions } from '../upload';
import type { NewUpload } from '../upload-queue';
import { IconButton } from './icon-button';
import { useSettings } from './root';
import { FILES_MAX, useUploads, type Upload } from './uploads';
import { useCountdown } from './use-countdown';
import { useDraft } from './use-draft';

/** The props of the `Composer` part. */
export interface ComposerProps {
  /** Rejects if the message was refused or could not be queued. */
  onSend: (message: OutgoingMessage) => Promise<unknown>;
  /** Call it at every change of the text. */
  onTyping?: (on: boolean) => void;
  /** Absent where the user cannot attach files. */
  onUpload?: (file: File, options: UploadOptions) => Promise<Attachment>;
  /** The text of the message that is being edited. */
  editing?: string;
  /** The seq of that message, under which the edit is kept as a draft. */
  seq?: number;
  /** Whether that message has files, so that its text can be removed. */
  mayBeEmpty?: boolean;
}

/** For a message whose files are not all uploaded. Without it, such a message cannot be sent yet. */
export const SendFilesContext = createContext<((message: OutgoingMessage, files: NewUpload[]) => Promise<unknown>) | undefined>(undefined);

/** Enter sends, except on a touch screen. Files can be chosen, dropped or pasted. A refused message returns to the field. */
export function Composer({ onSend, onTyping, onUpload, editing, seq, mayBeEmpty }: ComposerProps): ReactElement {
  const { labels } = useSettings();
  const isEdit = editing !== undefined;
  const draft = useDraft(seq);
  const [edited, setEdited] = useState((seq !== undefined && draft.text) || (editing ?? ''));
  const text = isEdit ? edited : draft.text;
  const keep = !isEdit || seq !== undefined ? draft.setText : undefined;
  const [problem, setProblem] = useState('');
  const [retry, setRetry] = useState<{ at: number; isBusy: boolean }>();
  const seconds = useCountdown(retry?.at);
  const uploads = useUploads(onUpload);
  const field = useRef<HTMLTextAreaElement>(null);
  const picker = useRef<HTMLInputElement>(null);
  const attachments = uploads.list.flatMap(({ attachment }) => attachment ?? []);
  // Slow mode does not block the button, because it can last an hour and a moderator can end it sooner.
  const mustWait = retry?.isBusy === true && seconds > 0;
  const sendFiles = useContext(SendFilesContext);
  const isUploaded = attachments.length === uploads.list.length;
  const isReady = !mustWait && (isUploaded || sendFiles !== undefined) && (mayBeEmpty || text.trim() !== '' || uploads.list.length > 0);

  const send = (): void => {
    if (!isReady) return;
    setProblem('');
    setRetry(undefined);
    keep?.('');
    field.current?.focus();
    const message = { text: text.trim() };
    const sent =
      sendFiles && !isUploaded
        ? sendFiles(message, uploads.handOver())
        : onSend({ ...message, ...(attachments.length > 0 && { attachments }) });
    sent.then(
      () => uploads.list.forEach(({ key }) => uploads.remove(key)),
      (error: Error) => {
        const { reason, retryAfterMs } = error as Partial<RequestError>;
        const isBusy = reason === 'over_budget';
        const isPaced = isBusy || reason === 'slow_mode';
        setProblem(isBusy ? labels.overBudget : isPaced ? labels.slowMode : labels.notSent(error));
        if (isPaced && retryAfterMs) setRetry({ at: Date.now() + retryAfterMs, isBusy });
        if (isEdit) keep?.(text);
        else draft.restore(text);
      },
    );
  };
  const attach = (chosen: File[]): void => {
    const room = FILES_MAX - uploads.list.length;
    setProblem(chosen.length > room ? labels.tooManyFiles(FILES_MAX) : '');
    uploads.add(chosen.slice(0, room));
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    if (!isSendKey(event.nativeEvent)) return;
    event.preventDefault();
    send();
  };
  useEffect(() => {
    const pane = field.current?.closest<HTMLElement>('.hubbub-pane') ?? field.current;
    return pane && onUpload ? acceptFiles(pane, attach) : undefined;
  });

  return (
    <div className="hubbub-composer">
      {problem && (
        <p role="alert" className="hubbub-note hubbub-error">
          {problem}
        </p>
      )}
      {seconds > 0 && (
        <p role="timer" className="hubbub-note">
          {labels.retryIn(seconds)}
        </p>
      )}
      {uploads.list.map((upload) => (
        <UploadChip key={upload.key} upload={upload} onRemove={() => uploads.remove(upload.key)} />
      ))}
      <div className="hubbub-field">
        {onUpload && <IconButton icon="attach" label={labels.attach} onClick={() => picker.current?.click()} />}
        {onUpload && (
          <input
            type="file"
            multiple
            hidden
            ref={picker}
            onChange={({ currentTarget }) => {
              attach(Array.from(currentTarget.files ?? []));
              currentTarget.value = '';
            }}
          />
        )}
        <textarea
          ref={field}
          rows={1}
          dir={text ? 'auto' : undefined}
          enterKeyHint={enterSendsByDefault() ? 'send' : 'enter'}
          aria-label={isEdit ? labels.editMessage : labels.message}
          placeholder={labels.placeholder}
          value={text}
          onChange={({ currentTarget: { value } }) => {
            setEdited(value);
            keep?.(value);
            onTyping?.(value !== '');
          }}
          onKeyDown={onKeyDown}
        />
        <IconButton
          className="hubbub-send"
          icon={isEdit ? 'save' : 'send'}
          label={isEdit ? labels.save : labels.send}
          disabled={!isReady}
          onClick={send}
        />
      </div>
    </div>
  );
}

function UploadChip({ upload: { file, progress, attachment, error }, onRemove }: { upload: Upload; onRemove: () => void }): ReactElement {
  const { name } = file;
  const { labels } = useSettings();
  return (
    <div className="hubbub-upload">
      <bdi>{name}</bdi>
      {error && (
        <span role="alert" className="hubbub-error">
          {labels.failed(error)}
        </span>
      )}
      {!error && !attachment && <progress value={progress} aria-label={name} />}
      <IconButton icon="close" label={labels.removeFile(name)} onClick={onRemove} />
    </div>
  );
}
