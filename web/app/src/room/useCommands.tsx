// Slash commands in the composer. Text that names no command, such as a path, is sent as a message.
// This is part of the first load, so it calls the two routes without the SDK's integration classes.

import {
  uuidv7,
  type Ask,
  type Client,
  type RoomId,
  type SlashCommand,
  type SlashCommandResult,
  type SlashCommands,
  type Thread,
} from '@hubbub/sdk';
import { useCallback, useEffect, useRef, useState, type ReactNode } from 'react';
import { Icon } from '../components/Icon';
import { Text } from '../markdown/Text';
import { useApp } from '../model/state';
import { useEngine } from '../model/use';
import { say } from '../words';
import { sentence } from '../words/errors';
import { t } from '../words/features/commands';
import type { Command } from './builtInCommands';

interface Commands {
  available: readonly SlashCommand[];
  /** Returns false if the text cannot be a command. Otherwise it calls `onRun` or `onUnknown`, or shows an error and keeps the text. */
  intercept: (text: string, onRun: () => void, onUnknown: () => void) => boolean;
  /** The progress, private response or error of the last command. */
  notice: ReactNode;
}

const NONE: SlashCommand[] = [];
/** The names of the server's commands, which tell a command from a path while the client is offline. */
const NAMES_ITEM = 'hubbub.commands';

async function fetchCommands(ask: Ask): Promise<SlashCommand[]> {
  const { commands } = await ask<SlashCommands>('/v1/commands');
  localStorage.setItem(NAMES_ITEM, commands.map(({ name }) => name).join(' '));
  return commands;
}

const mayBeCommand = (name: string): boolean => localStorage.getItem(NAMES_ITEM)?.split(' ').includes(name) ?? true;

/** As long as a small upload holds back ordinary text. */
const EARLIER_POSTS_MS = 60_000;

/** A command does not pass through the outbox, so its message would overtake those that wait there. */
async function afterEarlierPosts(client: Client, room: RoomId, root: number | undefined, signal: AbortSignal): Promise<void> {
  const earlier = client.outbox.entries.filter(
    (entry) => entry.room === room && 'post' in entry.act && entry.act.post.thread?.root === root,
  );
  await new Promise((resolve) => {
    void Promise.allSettled(earlier.map((entry) => client.stored(entry))).then(resolve);
    setTimeout(resolve, signal.aborted ? 0 : EARLIER_POSTS_MS);
    signal.addEventListener('abort', resolve, { once: true });
  });
}

/** `active`: the composer holds a new message that starts with a slash. `newFrom`: the seq at the "New" line. */
export function useCommands(room: RoomId, thread: Thread | undefined, active: boolean, newFrom: number | null): Commands {
  const { client, people } = useEngine();
  const { ask } = client.auth;
  const [list, setList] = useState<Command[] | null>(null);
  const [notice, setNotice] = useState('');
  const attempt = useRef({ text: '', key: '', running: false });
  // A command stops waiting when its composer closes. Its text would otherwise stay in the draft, and could be sent twice.
  const open = useRef(new AbortController());
  useEffect(() => {
    const controller = (open.current = new AbortController());
    return () => controller.abort();
  }, []);
  const load = useCallback(
    () => fetchCommands(ask).then(async (commands) => commands.map((await import('./builtInCommands')).extend)),
    [ask],
  );
  useEffect(() => {
    if (active) load().then(setList, () => undefined);
  }, [active, load]);
  const isConnected = useApp((state) => state.connection === 'open' && !state.awaySince);
  useEffect(() => {
    if (isConnected && localStorage.getItem(NAMES_ITEM) === null) fetchCommands(ask).catch(() => undefined);
  }, [isConnected, ask]);

  const intercept: Commands['intercept'] = (text, onRun, onUnknown) => {
    const [, name, rest] = /^\/([\p{L}\p{M}\p{N}_-]+)(?:\s+(.*))?$/su.exec(text) ?? [];
    if (!active || !name) return false;
    if (!isConnected && !mayBeCommand(name.toLowerCase())) return false;
    if (attempt.current.running) return true;
    // Sending the same text after a failure is a retry, and keeps its idempotency key.
    attempt.current = { text, key: attempt.current.text === text ? attempt.current.key : uuidv7(), running: true };
    const command = name.toLowerCase();
    let known: Command | undefined;
    const run = async (): Promise<void> => {
      known = (list ?? (await load())).find((each) => each.name === command);
      if (!known) return onUnknown();
      setNotice(t('running', { command }));
      if (known.posts) await afterEarlierPosts(client, room, thread?.root, open.current.signal);
      const body = { command, text: (await known.prepare?.(rest ?? '', people)) ?? rest, thread };
      // Opening the room has already moved the read marker past the messages that the user wants summarized.
      const from = Number(/\bfrom:(\d+)/.exec(rest ?? '')?.[1]) || (newFrom ?? undefined);
      const result: SlashCommandResult = known.summarize
        ? await known.summarize(ask, room, { thread: thread?.root, from }).then(() => ({}))
        : await ask(`/v1/rooms/${room}/commands`, { method: 'POST', body, key: attempt.current.key });
      attempt.current.text = '';
      setNotice(result.text ?? '');
      onRun();
    };
    void run()
      .catch((error: unknown) => setNotice(sentence(error, { ...known?.causes, unavailable: t('failed', { command }) })))
      .finally(() => (attempt.current.running = false));
    return true;
  };

  return {
    available: (active && list) || NONE,
    intercept,
    notice: notice && (
      <div role="status" className="flex items-start gap-2 border-b border-line py-1.5 ps-3 pe-1">
        <div className="max-h-[40dvh] min-w-0 flex-1 overflow-y-auto">
          <p className="text-xs text-ink-2">{t('private')}</p>
          <Text text={notice} imported={false} me="" />
        </div>
        <button type="button" className="icon-btn" aria-label={say('close')} onClick={() => setNotice('')}>
          <Icon name="close" size={18} />
        </button>
      </div>
    ),
  };
}
