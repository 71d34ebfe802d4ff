// The pinned messages above a live chat.

import type { ReactElement } from 'react';
import { MessageRow } from './message-row';
import type { DisplayedMessage } from './room';
import { useSettings } from './root';

/** The props of the `Pins` part. */
export interface PinsProps {
  /** Oldest first, and never empty. */
  messages: readonly DisplayedMessage[];
}

/** Shows the pinned messages, the newest first, in an area that scrolls when they are many. */
export function Pins({ messages }: PinsProps): ReactElement {
  const { labels } = useSettings();
  return (
    <section className="hubbub-pins" aria-label={labels.pinned} tabIndex={0}>
      <small aria-hidden="true">{labels.pinned}</small>
      {messages.toReversed().map((message) => (
        <MessageRow key={message.key} message={message} layout="line" continues={false} isTabStop />
      ))}
    </section>
  );
}
