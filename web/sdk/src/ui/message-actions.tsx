// What a user can do with a message: a button, and the panel that it opens below the message.

import { useEffect, useRef, useState, type KeyboardEvent, type ReactElement, type ReactNode } from 'react';
import { editKey } from '../browser/drafts';
import { SYSTEM_USER } from '../events';
import { fallbackText } from '../fallback-text';
import { emojiKey } from '../reactions';
import { Choice } from './choice';
import { Composer } from './composer';
import { IconButton } from './icon-button';
import { isOwnReaction, useRoomView, type DisplayedMessage, type RoomView } from './room';
import { useSettings } from './root';
import { useRequest } from './use-request';

const ACTIONS = ['edit', 'report', 'block', 'unblock', 'delete'] as const;

type Action = (typeof ACTIONS)[number];
type Step = 'menu' | Exclude<Action, 'unblock'>;

interface MessageActionsProps {
  message: DisplayedMessage;
  seq: number;
  isTabStop: boolean;
  /** The id of the element that tells a screen reader which message this is. */
  describedBy: string;
}

const CATEGORIES = ['spam', 'harassment', 'inappropriate', 'other'] as const;

function allowedActions({ own, user }: DisplayedMessage, { rights, blocks }: RoomView): Action[] {
  const mayBlock = !own && user !== SYSTEM_USER && rights.block;
  const isBlocked = blocks.users.includes(user);
  const allowed = {
    edit: own && rights.edit,
    report: !own && rights.report,
    block: mayBlock && !isBlocked,
    unblock: mayBlock && isBlocked,
    delete: own ? rights.delete : rights.moderate,
  };
  return ACTIONS.filter((action) => allowed[action]);
}

/** Call it before a row is removed or replaced. The focus would otherwise fall back to the top of the page. */
export function focusList(inRow: Element | null): void {
  inRow?.closest<HTMLElement>('.hubbub-log, .hubbub-pins')?.focus();
}

export function MessageActions({ message, seq, isTabStop, describedBy }: MessageActionsProps): ReactNode {
  const room = useRoomView();
  const { labels, emoji } = useSettings();
  const { outcome, run } = useRequest();
  const [step, setStep] = useState<Step>();
  const anchor = useRef<HTMLDivElement>(null);
  const actions = allowedActions(message, room);
  const offered = room.rights.react ? emoji : [];
  const hasActions = actions.length + offered.length > 0;
  const isOpen = hasActions && step !== undefined;
  const { onActions } = room;
  useEffect(() => {
    const row = anchor.current?.parentElement;
    if (!isOpen || !row) return undefined;
    onActions?.(true);
    // A click elsewhere closes the panel, unless that would discard an edit.
    const onClick = (event: MouseEvent): void => {
      if (!event.composedPath().includes(row)) setStep((open) => (open === 'edit' ? open : undefined));
    };
    document.addEventListener('click', onClick, true);
    return () => {
      document.removeEventListener('click', onClick, true);
      onActions?.(false);
    };
  }, [isOpen, onActions]);
  if (!hasActions) return outcome;

  const close = (): void => {
    if (step === 'edit') room.drafts.set(editKey(room.draftKey, seq), '');
    setStep(undefined);
    anchor.current?.querySelector('button')?.focus();
  };
  const finish = (request: Promise<unknown>, done?: string): void => {
    close();
    run(request, done);
  };
  const remove = (): void => {
    finish(room.remove(seq));
    focusList(anchor.current);
  };
  const setBlocked = (on: boolean): void => {
    finish(room.blocks.set(message.user, on));
    focusList(anchor.current);
  };
  const names = fallbackText(message.attachments ?? []);
  const choose = (action: Action): void => (action === 'unblock' ? setBlocked(false) : setStep(action));
  const hasReacted = (each: string): boolean =>
    message.reactions.some((reaction) => emojiKey(reaction.emoji) === emojiKey(each) && isOwnReaction(reaction, room.me));

  return (
    <>
      <div className="hubbub-more" ref={anchor}>
        <IconButton
          icon="more"
          label={labels.actions}
          aria-expanded={isOpen}
          aria-describedby={describedBy}
          tabIndex={isTabStop ? 0 : -1}
          onClick={() => setStep(step ? undefined : 'menu')}
        />
      </div>
      {step && (
        <Panel key={step} label={step === 'report' ? labels.reportReason : labels.actions} onClose={close}>
          {step === 'menu' && offered.length > 0 && (
            <div className="hubbub-emoji">
              {offered.map((each) => (
                <button
                  key={each}
                  type="button"
                  aria-label={labels.reactWith(each)}
                  aria-pressed={hasReacted(each)}
                  onClick={() => finish(room.react(seq, each, !hasReacted(each)))}
                >
                  {each}
                </button>
              ))}
            </div>
          )}
          {step === 'menu' && (
            <div>
              {actions.map((action) => (
                <Choice key={action} danger={action === 'delete'} label={labels[action]} onClick={() => choose(action)} />
              ))}
            </div>
          )}
          {step === 'edit' && (
            <Composer
              editing={message.text === names ? '' : message.text}
              seq={seq}
              mayBeEmpty={names !== ''}
              onSend={async ({ text }) => {
                if ((text || names) !== message.text) await room.edit(seq, text || names);
                close();
              }}
            />
          )}
          {step === 'delete' && <Choice danger label={labels.confirmDelete} onClick={remove} />}
          {step === 'block' && <small>{labels.blockEffect}</small>}
          {step === 'block' && <Choice danger label={labels.confirmBlock} onClick={() => setBlocked(true)} />}
          {step === 'report' && <small>{labels.reportReason}</small>}
          {step === 'report' &&
            CATEGORIES.map((category) => (
              <Choice key={category} label={labels[category]} onClick={() => finish(room.report(seq, category), labels.reported)} />
            ))}
          {step !== 'menu' && <Choice label={labels.cancel} onClick={close} />}
        </Panel>
      )}
      {outcome}
    </>
  );
}

/** Takes the focus when it opens. It is outside the log's announcements, because the focus already reads it. */
export function Panel({ label, onClose, children }: { label: string; onClose: () => void; children: ReactNode }): ReactElement {
  const panel = useRef<HTMLDivElement>(null);
  useEffect(() => panel.current?.querySelector<HTMLElement>('textarea, button')?.focus(), []);
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.key !== 'Escape') return;
    event.stopPropagation();
    onClose();
  };
  return (
    <div className="hubbub-actions">
      <div className="hubbub-panel" role="group" aria-label={label} aria-live="off" ref={panel} onKeyDown={onKeyDown}>
        {children}
      </div>
    </div>
  );
}
