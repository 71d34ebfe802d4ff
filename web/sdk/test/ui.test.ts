// The components without a browser: server rendering, replaced parts and texts, rights, and a paused list.

import { createElement, type ReactElement } from 'react';
import { renderToString } from 'react-dom/server';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Client, type Event, type InboxRoom, type PostingStatus, type RoomRight, type RoomState } from '../src';
import { HubbubProvider } from '../src/react';
import {
  Conversation,
  Header,
  Inbox,
  InboxItem,
  LiveChat,
  type CommonProps,
  type HeaderProps,
  type InboxProps,
  type Parts,
} from '../src/ui';
import { MessageLog } from '../src/ui/message-log';
import { memberRights, viewerRights, without, type Membership, type Rights } from '../src/ui/rights';
import { RoomContext, type DisplayedMessage, type RoomView } from '../src/ui/room';
import { Root } from '../src/ui/root';
import { applyToHeld } from '../src/ui/use-pause';
import { RoomViewer, type ViewerMessage } from '../src/viewer';
import { ROOM, user } from './world';

function renderAll(props: CommonProps, open: () => WebSocket = vi.fn()): string[] {
  const client = new Client({ base: 'http://node', open });
  const viewer = new RoomViewer({ url: 'http://node', room: ROOM, open });
  const components = [
    createElement(Inbox, props),
    createElement(Conversation, { ...props, room: ROOM }),
    createElement(LiveChat, { ...props, viewer }),
  ];
  return components.map((component) => renderToString(createElement(HubbubProvider, { client }, component)));
}

test('each component renders on a server without a DOM or a socket', () => {
  const open = vi.fn<() => WebSocket>();
  expect(renderAll({}, open)).toEqual(
    ['Inbox', 'Conversation', 'Live chat'].map((title) => expect.stringContaining(`<bdi>${title}</bdi>`)),
  );
  expect(open).not.toHaveBeenCalled();
});

test('a part can be wrapped, and a text replaced', () => {
  const Wrapped = (props: HeaderProps): ReactElement => createElement(Header, { ...props, title: `Acorn ${props.of}` });
  const pages = renderAll({ parts: { Header: Wrapped }, labels: { connecting: 'Verbinde…' } });
  expect(pages).toEqual(['inbox', 'conversation', 'live'].map((of) => expect.stringMatching(new RegExp(`Acorn ${of}.*Verbinde…`))));
});

test('a message with only custom data takes no space, unless a part shows it', () => {
  const message = (seq: number, text: string) =>
    ({ key: `${seq}`, seq, user: user(1), at: 0, text, custom: { seq } }) as unknown as DisplayedMessage;
  const render = (messages: DisplayedMessage[], parts: CommonProps['parts'] = {}): string => {
    const view = { blocks: { users: [] } } as unknown as RoomView;
    const Message: Parts['Message'] = (props) => `[${props.message.text} ${props.continues}]`;
    const props = { layout: 'line', announce: false, scroller: { current: null }, onScroll: vi.fn<() => void>(), empty: '[none]' } as const;
    const children = createElement(RoomContext.Provider, { value: view }, createElement(MessageLog, { ...props, messages }));
    const page = renderToString(createElement(Root, { kind: 'live', parts: { Message, ...parts } } as never, children));
    return page.match(/\[.*?]/g)!.join('');
  };
  const messages = [message(1, ''), message(2, 'a'), message(3, ''), message(4, 'b')];
  expect(render(messages)).toBe('[a false][b true]');
  expect(render(messages.slice(0, 1))).toBe('[none]');
  expect(render(messages, { CustomMessage: (props) => `[data ${props.message.seq}]` })).toBe('[data 1][a false][data 3][b false]');
});

test('the inbox offers its views and the hidden conversations only when asked to', () => {
  const client = new Client({ base: 'http://node', open: vi.fn<() => WebSocket>() });
  const choices = (props: InboxProps): string[] => {
    const page = renderToString(createElement(HubbubProvider, { client }, createElement(Inbox, props)));
    return [...page.matchAll(/aria-pressed="(\w+)">(\w+)/g)].map(([, pressed, name]) => `${name} ${pressed}`);
  };
  const views = [{ name: 'Open', filter: { labels: ['open'] } }, { name: 'Everything' }];
  expect(choices({})).toEqual([]);
  expect(choices({ hideable: true })).toEqual(['All true', 'Hidden false']);
  expect(choices({ views })).toEqual(['Open true', 'Everything false']);
});

test("an inbox item's date includes the year unless it is the current one", () => {
  vi.setSystemTime(new Date(2027, 11, 1));
  onTestFinished(() => void vi.useRealTimers());
  const client = new Client({ base: 'http://node', open: vi.fn<() => WebSocket>() });
  const dateIn = (year: number): string | undefined => {
    const row: Partial<InboxRoom> = { room: ROOM, at: new Date(year, 10, 9).getTime(), participants: [] };
    const item = createElement(InboxItem, { room: row as InboxRoom, title: 'Ticket', selected: false, onSelect: () => {} });
    const props = { kind: 'inbox', locale: 'en-US', children: item };
    return /<time[^>]*>(.*)<\/time>/.exec(renderToString(createElement(HubbubProvider, { client }, createElement(Root, props))))?.[1];
  };
  expect([dateIn(2027), dateIn(2024)]).toEqual(['Nov 9', 'Nov 9, 2024']);
});

const granted = (rights: Rights): string =>
  Object.entries(rights)
    .flatMap(([right, on]) => (on ? right : []))
    .toSorted()
    .join(' ');
const room = (changes: Partial<RoomState>) => ({ room: { kind: 'group', role: 'member', settings: {}, ...changes } as RoomState });
const posting = (changes: object) => ({ posting: { limits: {}, exempt: false, ...changes } as PostingStatus });
const MEMBER = 'attach block click delete edit post react report unreact';

test.each<[string, Partial<Membership>, string]>([
  ['a member', {}, MEMBER],
  ['a moderator', room({ role: 'moderator' }), 'attach block click delete edit moderate post react report unreact'],
  ["a direct room's owner", room({ kind: 'direct', role: 'owner', peer: user(1) }), MEMBER],
  ["an archived room's owner", room({ role: 'owner', settings: { archived: true } }), 'block report'],
  [
    'a timed-out moderator',
    { ...room({ role: 'moderator' }), ...posting({ sanction: { kind: 'timeout' } }) },
    'block delete report unreact',
  ],
  ['a user who blocked the peer', { blocked: true }, 'block delete report unreact'],
  ['a reader of announcements', posting({ limits: { announcement_only: true } }), 'block click delete react report unreact'],
  ['a customer', posting({ denied: ['edit', 'delete', 'upload'] }), 'block click post react report unreact'],
  ['a member who may not post', posting({ denied: ['post', 'click_button'] }), 'block delete edit react report unreact'],
  ['a limited moderator', { ...room({ role: 'moderator' }), ...posting({ denied: ['delete_others'] }) }, MEMBER],
  ['an exempt member', posting({ limits: { announcement_only: true }, exempt: true }), MEMBER],
])('the rights of %s', (_, changes, expected) => {
  expect(granted(memberRights({ ...room({}), me: user(0), blocked: false, encrypted: false, ...changes }))).toBe(expected);
});

test("a viewer's rights follow the room's access", () => {
  const access = { viewers: 'anyone', post: true, react: false } as const;
  expect(granted(viewerRights(false, access, true))).toBe('');
  expect(granted(viewerRights(true, access, false))).toBe('block delete edit post report unreact');
  expect(granted(without(viewerRights(true, access, true), ['edit']))).toBe('block delete moderate post react report unreact');
  expect([true, false].map((react) => viewerRights(true, { ...access, react }, false, { signals: true }).float)).toEqual([true, false]);
});

test.each<[RoomRight[], boolean, string]>([
  [['post'], false, 'block delete edit float react report unreact'],
  [['react'], false, 'block delete edit post report unreact'],
  [['edit', 'delete'], false, 'block float post react report unreact'],
  [['post', 'edit', 'delete', 'react'], true, 'block delete edit float moderate post react report unreact'],
])('the rights of a viewer of a room that denies %s, with moderator %s', (denied, moderator, expected) => {
  const access = { viewers: 'anyone', post: true, react: true } as const;
  expect(granted(viewerRights(true, access, moderator, { signals: true, denied }))).toBe(expected);
});

test.each<[Event['body'], string[]]>([
  [{ delete: { target: 1 } }, ['two']],
  [{ edit: { target: 2, text: 'redacted' } }, ['one', 'redacted']],
  [{ edit: { target: 3, text: 'not held' } }, ['one', 'two']],
  [{ history_dropped: { after: 0, through: 1, ordinal: 1 } }, ['two']],
])('%j applies to paused messages that the viewer has evicted', (body, expected) => {
  const held = ['one', 'two'].map((text, index) => ({ seq: index + 1, text }) as ViewerMessage);
  expect(applyToHeld(held, { body } as Event).map(({ text }) => text)).toEqual(expected);
});
