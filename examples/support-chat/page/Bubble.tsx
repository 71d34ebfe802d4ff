// One message. It renders again only when that message changes.

import { useDisplayName, type MessageActions, type TimelineMessage } from '@hubbub/sdk/react';
import { memo, type ReactElement } from 'react';

interface BubbleProps extends Pick<MessageActions, 'retry' | 'discard'> {
  message: TimelineMessage;
  /** Whether the previous message has another author. */
  first: boolean;
}

const time = new Intl.DateTimeFormat(undefined, { timeStyle: 'short' });

export const Bubble = memo(function Bubble({ message, first, retry, discard }: BubbleProps): ReactElement {
  const { key, own, status, at, text, edited, reactions, error } = message;
  const author = useDisplayName(message.user);
  return (
    <article className={own ? 'own' : undefined} data-status={status}>
      {first && (
        <small>
          <bdi>{own ? 'You' : author}</bdi> {time.format(at)}
        </small>
      )}
      <p dir="auto">{text}</p>
      <footer>
        {reactions.map(({ emoji, users }) => (
          <span key={emoji} className="reaction">
            {emoji} {users.length}
          </span>
        ))}
        {edited && <span>Edited</span>}
        {status === 'pending' && <span>Sending…</span>}
        {status === 'failed' && (
          <>
            <span role="alert">Not sent: {error?.message}</span>
            <button className="link" onClick={() => retry(key)}>
              Retry
            </button>
            <button className="link" onClick={() => discard(key)}>
              Discard
            </button>
          </>
        )}
      </footer>
    </article>
  );
});
