// The reactions below a message.

import type { ReactNode } from 'react';
import type { MessageProps } from './message';
import { isOwnReaction, useRoomView } from './room';
import { useSettings } from './root';
import { useRequest } from './use-request';

/** An audience can add any number of different reactions. */
const SHOWN_MAX = 12;

/** Shows each emoji with its count. A click adds or removes the user's own reaction. */
export function Reactions({ message: { seq, reactions } }: Pick<MessageProps, 'message'>): ReactNode {
  const { me, rights, react } = useRoomView();
  const { locale } = useSettings();
  const { outcome, run } = useRequest();
  if (seq === null) return null;
  const chips = reactions.slice(0, SHOWN_MAX).map((reaction) => {
    const { emoji, count } = reaction;
    const own = isOwnReaction(reaction, me);
    const text = `${emoji}\u00a0${count.toLocaleString(locale)}`;
    if (!(own ? rights.unreact : rights.react)) return <span key={emoji}>{text}</span>;
    return (
      <button key={emoji} type="button" aria-pressed={own} onClick={() => run(react(seq, emoji, !own))}>
        {text}
      </button>
    );
  });
  return (
    <>
      {chips.length > 0 && <div className="hubbub-reactions">{chips}</div>}
      {outcome}
    </>
  );
}
