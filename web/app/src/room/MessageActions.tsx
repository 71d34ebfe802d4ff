// The contents of a message's menu, in groups from the most common actions to the destructive ones.

import { isPinned, standing } from '@hubbub/sdk';
import { useState, type ReactNode } from 'react';
import { recentEmoji } from '../components/EmojiPicker';
import { Icon, type IconName } from '../components/Icon';
import { marksWith } from '../model/overlay';
import { canModerate } from '../model/permissions';
import { useApp } from '../model/state';
import { useCanPublish, useMay } from '../model/moderation';
import { slot } from '../shell/registry';
import { say } from '../words';
import { useActions } from './actions';
import type { MenuGroup } from './extensions';
import type { Shown } from './Panels';
import type { View } from './useRoom';

export function MessageActions({ view, shown, onShow }: { view: View; shown: Shown; onShow: (shown: Shown | null) => void }): ReactNode {
  const { event } = shown;
  const actions = useActions();
  const me = useApp((state) => state.me);
  const canPublish = useCanPublish(event.room);
  const may = useMay(event.room);
  const [confirming, setConfirming] = useState(false);
  const marks = marksWith(view.room, view.marks, event.seq);
  const [exists, mine, pinned] = [!marks.deleted, event.user === me, isPinned(marks)];
  const canPin = canPublish && may('pin');
  const closing = (act: () => void) => (): void => {
    onShow(null);
    act();
  };
  const item = (icon: IconName, label: string, act: () => void): ReactNode => (
    <button type="button" className="menu-item" onClick={closing(act)}>
      <Icon name={icon} size={18} />
      {label}
    </button>
  );
  const registered = (group: MenuGroup): ReactNode =>
    exists &&
    slot(`menu.${group}`, { view, event, close: () => onShow(null), showDialog: (render) => onShow({ ...shown, what: 'dialog', render }) });
  return (
    <>
      {exists && (
        <div className="menu-group">
          <div className={may('react') ? 'flex justify-between px-1 pb-1' : 'hidden'}>
            {recentEmoji()
              .slice(0, 5)
              .map((emoji) => (
                <button
                  key={emoji}
                  type="button"
                  aria-label={say('reactWith', { emoji })}
                  className="icon-btn text-xl"
                  onClick={closing(() => actions.react(event, emoji, true))}
                >
                  {emoji}
                </button>
              ))}
            <button type="button" aria-label={say('emoji.more')} className="icon-btn" onClick={() => onShow({ ...shown, what: 'emoji' })}>
              <Icon name="smile" />
            </button>
          </div>
          {item('reply', say('reply'), () => actions.reply(event))}
          {registered('respond')}
          {mine && canPublish && may('edit') && item('pen', say('edit'), () => actions.edit(event))}
        </div>
      )}
      <div className="menu-group">
        {exists && item('copy', say('message.copy'), () => actions.copy(event))}
        {item('link', say('message.link'), () => actions.link(event))}
        {item('dot', say('message.unread'), () => actions.unreadFrom(event))}
        {registered('organise')}
        {exists && canPin && item('pin', say(pinned ? 'message.unpin' : 'message.pin'), () => actions.pin(event, !pinned))}
      </div>
      <div className="menu-group">
        {standing(marks).length > 0 && item('smile', say('reactions.title'), () => onShow({ ...shown, what: 'reactions' }))}
        {item('eye', say('receipts.title'), () => onShow({ ...shown, what: 'receipts' }))}
        {registered('details')}
      </div>
      <div className="menu-group">
        {registered('moderate')}
        {exists && (mine ? may('delete') : canModerate(view.room.state, me) && may('delete_others')) && (
          <button
            type="button"
            className="menu-item text-danger"
            onClick={confirming ? closing(() => actions.remove(event)) : () => setConfirming(true)}
          >
            <Icon name="trash" size={18} />
            {say(confirming ? 'deleteSure' : 'delete')}
          </button>
        )}
      </div>
    </>
  );
}
