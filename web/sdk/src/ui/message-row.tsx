// A message in a list: the `Message` or `CustomMessage` part, or a placeholder if its author is blocked.

import { memo, useState, type MouseEvent, type ReactElement } from 'react';
import { isCustomOnly } from '../events';
import { Message as DefaultMessage, type MessageProps } from './message';
import { focusList } from './message-actions';
import { useRoomView } from './room';
import { useSettings } from './root';

export const MessageRow = memo(function MessageRow(props: MessageProps): ReactElement | null {
  const { Message = DefaultMessage, CustomMessage } = useSettings().parts;
  const isBlocked = useRoomView().blocks.users.includes(props.message.user);
  if (isCustomOnly(props.message)) return CustomMessage && !isBlocked ? <CustomMessage message={props.message} /> : null;
  return isBlocked ? <BlockedMessage {...props} /> : <Message {...props} />;
});

function BlockedMessage(props: MessageProps): ReactElement {
  const { labels, parts } = useSettings();
  const { Message = DefaultMessage } = parts;
  const [isRevealed, setRevealed] = useState(false);
  // The message before it may be collapsed, so this one names its author.
  if (isRevealed) return <Message {...props} continues={false} />;
  const reveal = ({ currentTarget }: MouseEvent): void => {
    focusList(currentTarget);
    setRevealed(true);
  };
  return (
    <article className="hubbub-blocked hubbub-note" data-seq={props.message.seq ?? undefined} aria-live="off">
      {labels.blockedMessage}{' '}
      <button type="button" className="hubbub-choice" tabIndex={props.isTabStop ? 0 : -1} onClick={reveal}>
        {labels.showBlocked}
      </button>
    </article>
  );
}
