// Translates the server's built-in commands, and resolves the usernames typed after `/invite`.

import { AssistantApi, type Ask, type RoomId, type SlashCommand, type StartSummary } from '@hubbub/sdk';
import { toWire, unresolved } from '../model/compose';
import type { People } from '../model/people';
import type { Causes } from '../words/errors';
import { t } from '../words/features/built-in-commands';
import { t as peopleText } from '../words/features/people';

const INVITED_MAX = 10;

export interface Command extends SlashCommand {
  causes?: Causes;
  /** It posts a message as the user. */
  posts?: boolean;
  prepare?: (text: string, people: People) => Promise<string>;
  /** Replaces the request to the commands route, whose reply to a refusal is English text without a code. */
  summarize?: (ask: Ask, room: RoomId, request: StartSummary) => Promise<unknown>;
}

/** A configured command can replace a built-in one. Its description tells them apart. */
export function extend(command: SlashCommand): Command {
  const { name, description } = command;
  if (name === 'summarize' && description === t.catalogues.en[name]) {
    const causes = { forbidden: t('summarize.off'), bad_request: t('summarize.empty'), rate_limited: t('summarize.limit') };
    return { ...command, description: t(name), causes, summarize: (ask, room, request) => new AssistantApi(ask).summarize(room, request) };
  }
  if (name === 'shrug') return { ...command, posts: true };
  if ((name !== 'me' && name !== 'invite') || description !== t.catalogues.en[name]) return command;
  const translated = { name, description: t(name), usage: t(`${name}.usage`) };
  if (name === 'me') return { ...translated, posts: true, causes: { bad_request: t('me.empty') } };
  return { ...translated, causes: { not_found: peopleText('absent.outside') }, prepare: withMentions };
}

async function withMentions(text: string, people: People): Promise<string> {
  const found = await Promise.all(
    unresolved(text)
      .slice(0, INVITED_MAX)
      .map((name) => people.search(name)),
  );
  const wire = toWire(
    text,
    found.flat().map(({ id, name }) => ({ label: `@${name}`, token: `<@${id}>` })),
  );
  const count = wire.split('<@').length - 1;
  if (count === 0 || count > INVITED_MAX || /(^|[^<])@/.test(wire)) throw new Error(t('invite.names'));
  return wire;
}
