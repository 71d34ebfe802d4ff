// Where one writes. Text is safe at every key: kept here at once, on other devices a moment later.

import type { Thread } from '@hubbub/sdk';
import { editKey, isSendKey } from '@hubbub/sdk/browser';
import { useCallback, useEffect, useRef, useState } from 'react';
import { EmojiPicker } from '../components/EmojiPicker';
import { Icon } from '../components/Icon';
import { PersonName } from '../components/PersonName';
import { Popover } from '../components/Popover';
import { usePlain } from '../markdown/usePlain';
import { fromWire, toWire, type Pick } from '../model/compose';
import { canMentionEveryone, EVERYONE } from '../model/directory';
import { isEncrypted } from '../model/encryption';
import { useMay } from '../model/moderation';
import { roomName } from '../model/names';
import { getApp, toast, useApp } from '../model/state';
import { enterSends } from '../model/theme';
import { composerKey } from '../model/threads';
import { useEngine } from '../model/use';
import { isTooLong, knownWireText, lookUpNames, splitLongText } from '../model/wireText';
import { optional } from '../shell/lazy';
import { composerHooks, slot } from '../shell/registry';
import { Completion, useCompletion } from './Completion';
import { useDraft } from './drafts';
import { editedMessage, saveEdit } from './editing';
import { insertText } from './insertText';
import { MessageField } from './MessageField';
import { useCommands } from './useCommands';
import type { Mode } from './useMode';
import { useQuoted } from './useQuoted';
import type { View } from './useRoom';
import { say } from '../words';
import { sentence } from '../words/errors';
import { sayNodes } from '../words/nodes';

const FormatBar = optional(() => import('./FormatBar'));

export function Composer({ view, thread, mode, onFinish, onSent, onEditLast }: { view: View; thread?: Thread; mode: Mode; onFinish: () => void; onSent: () => void; onEditLast: () => void }) {
  const engine = useEngine();
  const { room } = view;
  const id = room.state.room;
  const field = useRef<HTMLTextAreaElement>(null);
  const picks = useRef<Pick[]>([]);
  const [text, setText] = useState('');
  const [emoji, setEmoji] = useState<DOMRect | null>(null);
  const name = useApp((state) => roomName(room, state.people, state.members[id], state.me));
  const may = useMay(id);
  const editing = mode?.kind === 'edit';
  const show = useCallback((wire: string) => {
    const shown = fromWire(wire, getApp().people);
    picks.current = shown.picks;
    setText(shown.text);
  }, []);
  const wire = () => knownWireText(id, { text, picks: picks.current });
  const key = composerKey(id, thread?.root);
  const draftKey = editing ? editKey(key, mode.target) : key;
  const saveDraft = useDraft(draftKey, show);
  const hasFiles = composerHooks.useHasFiles(key) && !editing;
  const context = { ...(mode?.kind === 'reply' && { reply: mode.seq }), ...(thread && { thread }) };
  const editsCaption = useApp(() => editing && editedMessage(engine.client, id, mode.target).fileNames !== '');
  const mayBeEmpty = editing ? editsCaption : hasFiles;
  const resolving = useRef(false);
  const saving = useRef<Mode>(null);
  const latestMode = useRef(mode);
  const pasted = useRef('');

  useEffect(() => {
    latestMode.current = mode;
    if (mode?.kind === 'edit' && !engine.drafts.get(draftKey)) show(editedMessage(engine.client, id, mode.target).text);
    if (mode || matchMedia('(pointer: fine)').matches) field.current?.focus();
    if (mode?.kind === 'edit') requestAnimationFrame(() => field.current?.setSelectionRange(1e6, 1e6));
  }, [mode, id, show, engine, draftKey]);

  const change = (value: string) => {
    setText(value);
    saveDraft(toWire(value, picks.current));
    if (editing) return;
    // A thread's panel sends its own notices.
    if (!thread || thread.broadcast) engine.client.typing(id, value.trim() !== '');
  };

  // Commands and name lookups would send typed text to the server.
  const encrypted = isEncrypted(id);
  const commands = useCommands(id, thread, !editing && !encrypted && text.startsWith('/'), view.newFrom);
  const completion = useCompletion(field, text, change, picks, room.state, commands.available);

  /** A typed name may belong to a member who is not loaded yet. The text stays in the field and in the draft during the lookup. */
  const send = () => {
    if (resolving.current || (mode && saving.current === mode)) return;
    const typedSince = () => (field.current?.value.startsWith(text) ? field.current.value.slice(text.length) : field.current?.value ?? '');
    if (commands.intercept(wire(), () => { const rest = typedSince(); change(rest); onSent(); }, () => submit(typedSince()))) return;
    const { people, members } = getApp();
    const loaded = (members[id] ?? []).filter(({ user }) => people[user]).length;
    const lookup = loaded < room.state.members ? lookUpNames(engine, id, wire()) : null;
    if (!lookup) return submit();
    resolving.current = true;
    void lookup.then(() => {
      resolving.current = false;
      const now = field.current?.value ?? text;
      if (now.startsWith(text)) submit(now.slice(text.length));
    });
  };

  const finishWhen = (saved: Promise<void>) => {
    saving.current = mode;
    saved
      .then(() => (latestMode.current === mode ? onFinish() : engine.drafts.set(draftKey, '')), (error) => toast(sentence(error)))
      .finally(() => { if (saving.current === mode) saving.current = null; });
  };

  /** `rest` was typed after Enter and stays in the field. */
  const submit = (rest = '') => {
    const said = wire();
    if (!said && !mayBeEmpty) return;
    if (isTooLong(said)) return toast(say('composer.tooLong'));
    if (!canMentionEveryone(room.state) && toWire(said, EVERYONE) !== said) toast(say('composer.notifyDenied'));
    const fail = (error: unknown) => { toast(sentence(error)); engine.drafts.restore(draftKey, said); };
    if (mode?.kind === 'edit') {
      const saved = saveEdit(engine.client, id, mode.target, said);
      // An unsent message may be on its way. Its edit stays in the field until the server has answered, so that a reload cannot lose it.
      if (typeof mode.target === 'string') return finishWhen(saved);
      saved.catch(fail);
      return onFinish();
    }
    const message = { text: said, ...context };
    (hasFiles ? composerHooks.sendWithFiles(id, message, key) : engine.client.send(id, message)).catch(fail);
    engine.client.typing(id, false);
    saveDraft('');
    picks.current = [];
    if (rest) change(rest); else setText('');
    onFinish();
    onSent();
  };

  const onKey = (event: React.KeyboardEvent<HTMLTextAreaElement>) => {
    if (isSendKey(event.nativeEvent, enterSends())) {
      event.preventDefault();
      send();
    }
    if (event.key === 'ArrowUp' && text === '' && !mode && may('edit')) {
      event.preventDefault();
      onEditLast();
    }
  };

  const takeText = (): string => {
    const { attached, kept } = splitLongText(text, pasted.current);
    change(kept);
    field.current?.focus();
    return attached;
  };

  const buttonProps = { composer: key, room: id, field, context, needsEmoji: text.includes(':'), onSent: () => { onFinish(); onSent(); } };
  if (room.state.settings.archived) return <p className="mx-5 mb-4 rounded-lg bg-panel p-3 text-center text-sm text-ink-2">{say('composer.archived')}</p>;
  return (
    <div className="shrink-0 px-3 pb-[max(0.75rem,env(safe-area-inset-bottom))] md:px-5 md:pb-5">
      <div className="relative rounded-xl border border-line bg-raised transition-colors focus-within:border-accent">
        <Completion completion={completion} />
        {commands.notice}
        {mode && <ModeLine room={id} mode={mode} onClose={onFinish} />}
        {!editing && may('upload') && isTooLong(text) && slot('longText', { composer: key, room: id, takeText })}
        {!editing && slot('composerTray', { composer: key })}
        <div className="composer-row flex flex-wrap items-end gap-1 p-1">
          {!editing && may('upload') && slot('composerButton', buttonProps)}
          <button type="button" className="icon-btn" aria-label={say('emoji')} onClick={(event) => setEmoji(event.currentTarget.getBoundingClientRect())}><Icon name="smile" /></button>
          <MessageField
            field={field} text={text} onText={change} completion={completion} onKeyDown={onKey} onBlur={() => engine.drafts.flush(key)} onPaste={(event) => { pasted.current = event.clipboardData.getData('text/plain').replaceAll('\r\n', '\n'); }}
            aria-label={editing ? say('composer.edit') : thread ? say('thread.reply') : say('composer.message', { name })} placeholder={editing ? say('composer.edit') : thread ? say('thread.reply') : say('composer.message', { name: `${room.state.kind === 'channel' ? '#' : ''}${name}` })}
            enterKeyHint={enterSends() ? 'send' : 'enter'}
          />
          {!editing && slot('sendOption', buttonProps)}
          <FormatBar field={field} hasText={text !== ''} />
          <button type="button" aria-label={say(editing ? 'save' : 'composer.send')} disabled={!text.trim() && !mayBeEmpty} onPointerDown={(event) => event.preventDefault()} onClick={send} className="flex size-9 shrink-0 items-center justify-center rounded-lg bg-accent text-accent-ink transition-colors hover:bg-accent-hover disabled:bg-transparent disabled:text-ink-3 pointer-coarse:size-11"><Icon name={editing ? 'check' : 'send'} /></button>
        </div>
      </div>
      {emoji && <Popover anchor={emoji} onClose={() => setEmoji(null)} label={say('emoji')}><EmojiPicker onPick={(picked) => { setEmoji(null); if (field.current) insertText(field.current, picked); }} /></Popover>}
    </div>
  );
}

function ModeLine({ room, mode, onClose }: { room: string; mode: NonNullable<Mode>; onClose: () => void }) {
  const target = mode.kind === 'edit' ? mode.target : mode.seq;
  return (
    <div className="flex min-h-11 items-center gap-2 border-b border-line pe-1 ps-3 text-sm">
      <Icon name={mode.kind === 'edit' ? 'pen' : 'reply'} size={16} className="text-accent-text" />
      <span className="max-w-1/2 shrink-0 truncate font-medium">{mode.kind === 'edit' ? say('composer.editing') : sayNodes('composer.replyTo', { name: <QuotedAuthor room={room} seq={mode.seq} /> })}</span>
      <span dir="auto" className="min-w-0 flex-1 truncate text-ink-2">{typeof target === 'string' ? <UnsentLine room={room} cmid={target} /> : <QuotedLine room={room} seq={target} />}</span>
      <button type="button" className="icon-btn" aria-label={say(mode.kind === 'edit' ? 'composer.stopEditing' : 'composer.stopReply')} onClick={onClose}><Icon name="close" size={18} /></button>
    </div>
  );
}

function QuotedAuthor({ room, seq }: { room: string; seq: number }) {
  const { user } = useQuoted(room, seq, seq);
  return user && <PersonName id={user} />;
}

const QuotedLine = ({ room, seq }: { room: string; seq: number }) => useQuoted(room, seq, seq).line;

function UnsentLine({ room, cmid }: { room: string; cmid: string }) {
  const { client } = useEngine();
  const text = useApp(() => {
    const edited = editedMessage(client, room, cmid);
    return edited.text || edited.fileNames;
  });
  return usePlain({ text, imported: false });
}
