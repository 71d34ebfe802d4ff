// The rows that are no messages: days, "New", what happened in the room, and its beginning.

import { SYSTEM_USER, type Event } from '@hubbub/sdk';
import { memo, type ReactNode } from 'react';
import { Avatar, Tile } from '../components/Avatar';
import { Icon } from '../components/Icon';
import { ProfileTrigger } from '../components/ProfileTrigger';
import type { Change } from '../model/changes';
import { useMay } from '../model/moderation';
import { roomName } from '../model/names';
import { canAddMembers } from '../model/permissions';
import { useApp } from '../model/state';
import { dayOf, exactOf, localDate } from '../model/times';
import { useToday } from '../model/today';
import { turnoverOf, type Turnover } from '../model/turnover';
import { wrapped } from '../shell/registry';
import { useActions } from './actions';
import type { View } from './useRoom';
import { say } from '../words';
import { listNodes, sayNodes } from '../words/nodes';

export function DayLine({ at }: { at: number }) {
  useToday();
  return (
    <div role="separator" aria-label={dayOf(at)} data-row="day" className="flex items-center gap-3 px-5 pt-4 pb-2 md:px-7">
      <i className="h-px flex-1 bg-line" />
      <time dateTime={localDate(at)} className="text-xs font-semibold text-ink-2">{dayOf(at)}</time>
      <i className="h-px flex-1 bg-line" />
    </div>
  );
}

export function NewLine() {
  return (
    <div role="separator" aria-label={say('list.newMessages')} data-row="new" className="flex items-center gap-2 px-5 py-1.5 md:px-7">
      <i className="h-px flex-1 bg-loud" />
      <span className="rounded-full bg-loud px-2 text-[0.6875rem] leading-5 font-semibold text-loud-ink">{say('list.new')}</span>
    </div>
  );
}

interface SystemProps { event: Event; change: Change | 'turnover'; more: readonly Event[]; me: string }

export const SystemLine = memo(function SystemLine({ event, change, more, me }: SystemProps) {
  return (
    <p data-row="system" className="px-5 py-1 ps-17 text-sm text-ink-3 md:px-7 md:ps-19"><Said event={event} change={change} more={more} me={me} /> <time className="sr-only" dateTime={new Date(event.at).toISOString()}>{exactOf(event.at)}</time></p>
  );
});

const NAMED_MAX = 4;

function TurnoverNames({ users, count }: Turnover) {
  const names = users.slice(0, NAMED_MAX).map((user) => <b className="font-medium text-ink-2"><ProfileTrigger user={user} tabbable={false} /></b>);
  return listNodes(count > names.length ? [...names, say('more', { count: count - names.length })] : names);
}

function Said({ event, change, more, me }: SystemProps) {
  if (change === 'access') return wrapped('accessLine', { event, me, children: say('system.changed') });
  if (change === 'turnover') {
    const turnover = turnoverOf([event, ...more]);
    return (['joined', 'left'] as const).map((side) => turnover[side].count > 0 && <span key={side} className="block">{sayNodes(`system.${side}`, { whom: <TurnoverNames {...turnover[side]} /> })}</span>);
  }
  const members = [event, ...more].flatMap(({ body }) => (body !== 'erased' && 'member' in body ? body.member : []));
  const settings = event.body !== 'erased' && 'settings' in event.body ? event.body.settings : {};
  // The system user is never named: its changes are told about the member.
  const subject = event.user === SYSTEM_USER || change === 'joinedByLink' ? members[0]?.user : event.user;
  if (!subject) return say(change === 'archived' ? 'system.archived' : event.seq === 1 ? 'system.created' : 'system.changed');
  const bold = (user: string, you: string): ReactNode => <b className="font-medium text-ink-2">{user === me ? you : <ProfileTrigger user={user} tabbable={false} />}</b>;
  const names = members.slice(0, NAMED_MAX).map(({ user }) => bold(user, say('you.whom')));
  const values = {
    who: bold(subject, say('you.who')),
    whom: listNodes(members.length > NAMED_MAX ? [...names, say('more', { count: members.length - NAMED_MAX })] : names),
    role: say(`asRole.${members[0]?.role ?? 'member'}`),
    name: <bdi>{settings.name}</bdi>,
    topic: <bdi>{settings.topic}</bdi>,
  };
  return sayNodes(`${subject === me ? 'you' : 'they'}.${change}`, values);
}

export function StartOfRoom({ view }: { view: View }) {
  const { state } = view.room;
  const actions = useActions();
  const may = useMay(state.room);
  const own = useApp((app) => app.me === state.peer);
  const name = useApp((app) => roomName(view.room, app.people, app.members[state.room], app.me));
  return (
    <div className="px-5 pt-10 pb-2 md:px-7">
      {state.kind === 'direct' && state.peer ? <ProfileTrigger user={state.peer} picture><Avatar id={state.peer} size={64} /></ProfileTrigger> : state.kind === 'channel' ? <span className="inline-flex size-14 items-center justify-center rounded-2xl bg-accent-soft text-accent-text"><Icon name={state.settings.public ? 'hash' : 'lock'} size={28} /></span> : <Tile id={state.room} name={name} size={64} round />}
      <h2 dir="auto" className="w-fit max-w-full mt-3 text-start text-xl font-semibold tracking-tight wrap-anywhere">{name}</h2>
      <p className="text-sm text-ink-2 wrap-anywhere">{own ? say('start.self') : state.kind === 'direct' ? say('start.direct', { name }) : state.kind === 'channel' ? say('start.channel', { name: `#${name}` }) : say('start.group')}</p>
      {state.settings.topic && <p className="text-sm text-ink-2 wrap-anywhere">{say('start.topic', { topic: state.settings.topic })}</p>}
      {state.kind === 'channel' && canAddMembers(state) && may('invite') && <button type="button" className="btn btn-quiet mt-3" onClick={actions.addPeople}><Icon name="people" size={18} />{say('invite.people')}</button>}
    </div>
  );
}
