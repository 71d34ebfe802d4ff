// One message, in a conversation or a live chat.

import { useId, type ReactElement } from 'react';
import { buttonsOf } from '../bots/buttons';
import { SYSTEM_USER } from '../events';
import { fallbackText } from '../fallback-text';
import { plain } from '../markdown/parse';
import { Attachment as DefaultAttachment } from './attachment';
import { Avatar as DefaultAvatar, hueStyle } from './avatar';
import { MessageActions } from './message-actions';
import { Reactions as DefaultReactions } from './reactions';
import { useRoomView, type DisplayedMessage } from './room';
import { useSettings } from './root';
import { Text as DefaultText } from './text';
import { PendingFile, Unsent } from './unsent';

/** The props of the `Message` part. */
export interface MessageProps {
  /** It keeps its identity until it changes. */
  message: DisplayedMessage;
  /** The message that it replies to, if that is loaded. */
  quoted?: DisplayedMessage;
  /** `line` is the compact form of a live chat. */
  layout: 'bubble' | 'line';
  /** Whether it follows a recent message of the same author. */
  continues: boolean;
  /** Whether Tab reaches its actions. The arrow keys reach those of the other messages. */
  isTabStop: boolean;
}

/** Shows a message with its author, attachments, buttons, reactions and actions. */
export function Message({ message, quoted, layout, continues, isTabStop }: MessageProps): ReactElement {
  const { parts } = useSettings();
  const { Attachment = DefaultAttachment, Reactions = DefaultReactions, Text = DefaultText } = parts;
  const { member } = useRoomView();
  const id = useId();
  const { seq, own, text, status, streaming, attachments = [], custom } = message;
  // The server lists the files' names as the text of a message that has none.
  const hasText = streaming || (text !== '' && text !== fallbackText(attachments));
  return (
    <article
      className={`hubbub-message hubbub-${layout}`}
      data-seq={seq ?? undefined}
      data-status={status}
      data-own={own ? '' : undefined}
      data-continues={continues ? '' : undefined}
      aria-busy={streaming}
    >
      <Byline message={message} layout={layout} />{' '}
      <div className="hubbub-content" id={id}>
        {message.reply != null && <Quote quoted={quoted} />}
        {hasText && <Text message={message} />}
        {attachments.map((file) => (
          <Attachment key={file.id} file={file} seq={seq} />
        ))}
        {member && message.uploads?.map((file) => <PendingFile key={file.index} cmid={message.key} file={file} member={member} />)}
      </div>
      {seq !== null && <MessageActions message={message} seq={seq} isTabStop={isTabStop} describedBy={id} />}
      <Notes message={message} />
      {member && buttonsOf(custom).length > 0 && <member.Buttons message={message} />}
      <Reactions message={message} />
    </article>
  );
}

function Quote({ quoted }: Pick<MessageProps, 'quoted'>): ReactElement {
  const { labels } = useSettings();
  const { blocks } = useRoomView();
  const text = quoted && (blocks.users.includes(quoted.user) ? labels.blockedMessage : plain(quoted.text, () => labels.someone));
  return (
    <p className="hubbub-quote" dir="auto">
      {text ?? labels.earlierMessage}
    </p>
  );
}

function Byline({ message: { user, own, at, streaming }, layout }: Pick<MessageProps, 'message' | 'layout'>): ReactElement {
  const { labels, parts, time } = useSettings();
  const { Avatar = DefaultAvatar } = parts;
  const { WithName } = useRoomView();
  const isBubble = layout === 'bubble';
  const render = (loaded: string): ReactElement => {
    const name = user === SYSTEM_USER ? labels.system : loaded;
    return (
      <>
        {isBubble && !own && (
          <span className="hubbub-portrait">
            <Avatar id={user} name={name} />
          </span>
        )}
        <span className="hubbub-byline" style={hueStyle(user)}>
          <bdi className="hubbub-author">{isBubble && own ? labels.you : name || '…'}</bdi>
          {isBubble && !streaming && <time dateTime={new Date(at).toISOString()}> {time.format(at)}</time>}
        </span>
      </>
    );
  };
  return <WithName user={user}>{render}</WithName>;
}

function Notes({ message }: Pick<MessageProps, 'message'>): ReactElement {
  const { labels } = useSettings();
  const { member } = useRoomView();
  const stream = message.custom?.['hubbub:stream'] as { outcome?: unknown } | null | undefined;
  return (
    <>
      {message.edited && <small className="hubbub-note">{labels.edited}</small>}
      {stream?.outcome === 'interrupted' && <small className="hubbub-note">{labels.interrupted}</small>}
      {message.own && member && <Unsent message={message} member={member} />}
      {!member && message.status === 'pending' && <small className="hubbub-note hubbub-pending">{labels.sending}</small>}
    </>
  );
}
