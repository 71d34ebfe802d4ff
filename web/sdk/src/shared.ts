// One socket for all pages of a browser: the page that leads holds it, the others (followers) ask and hear through it over a channel.
// Who leads is not decided here: the app's lock says `lead` and `follow`. A page that takes over connects and resumes from what itself
// has; what was under way elsewhere fails as `offline` and is sent again, verbatim, by whoever holds the outbox.

import { errorData, errorFrom, RequestError, type ErrorData } from './codes';
import type { ConnectionEvents, ConnectionState } from './connection';
import { Emitter } from './emitter';
import type { Link } from './link';
import { withTotalsIfKnown } from './retry';
import { PROBE_MS } from './socket/heartbeat';
import { answerOf } from './socket/requests';
import { onWake } from './socket/wake';
import { timerTicker, type Ticker } from './ticker';
import type { Act, Done, HistoryQuery, Order, Page, Ready, Remarks, Requests, RoomId, ServerEvent, UserId } from './types';

/** Between the pages: each hears what the others post, in the order in which it was posted, and not what itself did. */
export interface Channel {
  post(word: unknown): void;
  listen(heard: (word: unknown) => void): void;
}

export interface SharedOptions {
  /** This page's own connection, used while it leads. */
  direct: Link;
  channel: Channel;
  /** Of this page, different from every other's. */
  page: string;
  /** `ready` as it would be now: what a page that joins begins from. */
  snapshot: () => Ready | null;
  /** The leader did not answer a probe: its page hangs. */
  onSilent?: () => void;
  ticker?: Ticker;
  probeOnWake?: boolean;
}

type Call = { request: keyof Requests; body: object } | { history: { room: RoomId } & HistoryQuery } | { ordered: Omit<Order, 'id'>; act: Act };
type News = { state: ConnectionState } | { ready: Ready } | { said: ServerEvent; except?: string } | { stopped: ConnectionEvents['stopped'] }
  | { answer: number; value: unknown } | { answer: number; error: ErrorData };
type Question = { join: true } | { probe: true } | { leave: true } | { ask: number; call: Call } | { tell: keyof Remarks; body: object };
type Content = { lead: true } | { news: News } | { question: Question };
/** `to: null`: to everybody. */
type Word = { from: string; to: string | null } & Content;

export const SHOWN_MAX = 32;
const ASKED_MAX = 256;
const PAGES_MAX = 64;

export class SharedLink extends Emitter<ConnectionEvents> implements Link {
  state: ConnectionState = 'idle';
  private readonly core: ReturnType<typeof sharedCore>;

  constructor(options: SharedOptions) {
    super();
    this.core = sharedCore(options, this, (name, value) => this.emit(name, value));
  }

  /** This page holds the socket from here on. */
  lead(): void {
    this.core.lead();
  }

  /** Another page leads, or will. */
  follow(): void {
    this.core.follow();
  }

  start(): void {
    this.core.start();
  }

  stop(): void {
    this.core.stop();
  }

  probe(): void {
    this.core.probe();
  }

  request<Name extends keyof Requests>(name: Name, body: Requests[Name]): Promise<ServerEvent> {
    return this.core.ask({ request: name, body });
  }

  history(query: { room: RoomId } & HistoryQuery): Promise<Page> {
    // The leading page may be of an earlier release, which passes a refusal on.
    return withTotalsIfKnown(query, (history) => this.core.ask({ history }));
  }

  ordered(order: Omit<Order, 'id'>, act: Act): Promise<Done> {
    return this.core.ask({ ordered: order, act });
  }

  tell<Name extends keyof Remarks>(name: Name, body: Remarks[Name]): void {
    this.core.tell(name, body);
  }
}

/** A closure instead of private members, because minifiers shorten its names and the browser core has a size limit. */
function sharedCore(options: SharedOptions, link: Pick<SharedLink, 'state' | 'probe'>, emit: SharedLink['emit']) {
  const { direct, channel } = options;
  let leading = false;
  let leader: string | null = null;
  let wanted = false;
  let next = 1;
  const asked = new Map<number, { resolve: (value: never) => void; reject: (error: Error) => void }>();
  /** The leader's: whom each page shows, and how many are in each room, for pages that join. */
  const watched = new Map<string, readonly UserId[]>();
  /** The leader's: the rooms on each page's screen, the latest change first. */
  let shown: [page: string, rooms: RoomId[]][] = [];
  const online = new Map<RoomId, ServerEvent>();
  /** The leader's: rooms whose live events the server has paused. */
  const behind = new Set<RoomId>();
  let heardAt = 0;
  let stopWaking: (() => void) | undefined;

  direct.on('state', (state) => { if (leading) { turn(state); tellAll({ state }); } });
  direct.on('ready', (ready) => { if (leading) { online.clear(); emit('ready', ready); tellAll({ ready }); } });
  direct.on('said', (said) => { if (leading) onSaid(said); });
  direct.on('stopped', (stopped) => { if (leading) { emit('stopped', stopped); tellAll({ stopped }); } });
  direct.on('error', (error) => emit('error', error));
  channel.listen((word) => hear(word as Word));

  function lead(): void {
    if (leading) return;
    leading = true;
    leader = options.page;
    watched.clear();
    shown = [];
    fail();
    post(null, { lead: true });
    if (!wanted) return;
    turn('connecting');
    direct.start();
  }

  function follow(): void {
    if (!leading) return;
    leading = false;
    leader = null;
    direct.stop();
    if (wanted) join();
    else turn('idle');
  }

  function start(): void {
    // The leader's own connection listens for itself.
    if (!wanted && options.probeOnWake !== false) stopWaking = onWake(() => leading || link.probe());
    wanted = true;
    if (leading) direct.start();
    else join();
  }

  function stop(): void {
    wanted = false;
    stopWaking?.();
    if (leading) return direct.stop();
    tellLeader({ leave: true });
    fail();
    turn('idle');
  }

  function probe(): void {
    if (leading) return direct.probe();
    if (!wanted || !leader) return;
    const askedAt = Date.now();
    const probed = leader;
    heardAt = 0;
    tellLeader({ probe: true });
    const stopTimer = (options.ticker ?? timerTicker).every(PROBE_MS, () => {
      stopTimer();
      if (!leading && leader === probed && heardAt < askedAt) options.onSilent?.();
    });
  }

  function tell<Name extends keyof Remarks>(name: Name, body: Remarks[Name]): void {
    if (leading) relay(options.page, name, body);
    // How far this device is, the leader says for all.
    else if (name !== 'delivered' && link.state === 'open') tellLeader({ tell: name, body });
  }

  function ask<Answer>(call: Call): Promise<Answer> {
    if (leading) return perform(options.page, call) as Promise<Answer>;
    return new Promise((resolve, reject) => {
      if (link.state !== 'open' && link.state !== 'moving') return reject(new RequestError('offline', 'not connected'));
      if (asked.size >= ASKED_MAX) return reject(new RequestError('busy', 'too many requests are waiting'));
      const id = next++;
      asked.set(id, { resolve: resolve as (value: never) => void, reject });
      tellLeader({ ask: id, call });
    });
  }

  async function perform(page: string, call: Call): Promise<unknown> {
    if ('history' in call) return direct.history(call.history);
    if ('ordered' in call) return direct.ordered(call.ordered, call.act);
    if (call.request === 'watch') return direct.request('watch', { users: watch(page, (call.body as Requests['watch']).users) });
    const answer = await direct.request(call.request, call.body as never);
    const echo = echoOf(call.request, call.body, options.snapshot()?.user);
    if (echo) spread(echo, page);
    return answer;
  }

  function relay(page: string, name: keyof Remarks, body: object): void {
    if (name !== 'show') return direct.tell(name, body as never);
    const { rooms } = body as Remarks['show'];
    const send = (all: RoomId[]) => direct.tell(name, { rooms: [...new Set(all)].slice(0, SHOWN_MAX) });
    const others = shown.filter(([each]) => each !== page).slice(0, PAGES_MAX);
    const theirs = others.flatMap(([, each]) => each);
    const rest = theirs.filter((room) => !rooms.includes(room));
    shown = [[page, rooms], ...others];
    // The server sends current counts only for newly shown rooms, so a room that another page shows is hidden first.
    if (rest.length < theirs.length) send(rest);
    send([...rooms, ...rest]);
  }

  /** Whom all pages show together. */
  function watch(page: string, users: readonly UserId[]): UserId[] {
    watched.delete(page);
    watched.set(page, users);
    if (watched.size > PAGES_MAX) watched.delete(watched.keys().next().value!);
    return [...new Set([...watched.values()].flat())].slice(0, options.snapshot()?.limits.watch_max ?? 200);
  }

  /** The node tells one's other connections what this one said; its other pages hear it from here. */
  function spread(said: ServerEvent, except: string): void {
    if (except !== options.page) emit('said', said);
    tellAll({ said, except });
  }

  function onSaid(said: ServerEvent): void {
    emit('said', said);
    if ('behind' in said) behind.add(said.behind.room);
    // Live events resume after this page's head, so the other pages must learn it.
    if ('history' in said && said.history.to >= said.history.head && behind.delete(said.history.room)) tellHead(said.history);
    if (answerOf(said)) return;
    if ('online' in said) online.set(said.online.room, said);
    // The leader catches up for this connection; the others need to know only that there is more.
    if ('behind' in said) tellHead(said.behind);
    else if (!('draining' in said || 'reconnect' in said)) tellAll({ said });
  }

  function hear(word: Word): void {
    if (word.to !== null && word.to !== options.page) return;
    if ('lead' in word) return onLead(word.from);
    if ('question' in word) { if (leading) onQuestion(word.from, word.question); return; }
    if (leading || !wanted || word.from !== leader && leader !== null) return;
    leader = word.from;
    heardAt = Date.now();
    onNews(word.news);
  }

  function onLead(page: string): void {
    const was = leading;
    leader = page;
    if (was) { leading = false; direct.stop(); }
    if (wanted) join();
  }

  function onQuestion(page: string, question: Question): void {
    const news = (each: News) => post(page, { news: each });
    const { snapshot } = options;
    if ('join' in question) {
      const ready = direct.state === 'open' ? snapshot() : null;
      news({ state: direct.state });
      if (ready) news({ ready });
      if (ready) for (const said of online.values()) news({ said });
    } else if ('probe' in question) {
      news({ state: direct.state });
      direct.probe();
    } else if ('leave' in question) {
      watched.delete(page);
      if (shown.some(([each]) => each === page)) relay(page, 'show', { rooms: [] });
    } else if ('tell' in question) relay(page, question.tell, question.body);
    else {
      perform(page, question.call).then(
        (value) => news({ answer: question.ask, value }),
        (error: unknown) => news({ answer: question.ask, error: error instanceof RequestError ? errorData(error) : { code: 'offline', message: String(error) } }),
      );
    }
  }

  function onNews(news: News): void {
    if ('state' in news) turn(news.state === 'idle' ? 'connecting' : news.state);
    else if ('ready' in news) { turn('open'); emit('ready', news.ready); }
    else if ('stopped' in news) emit('stopped', news.stopped);
    else if ('said' in news) { if (news.except !== options.page) emit('said', news.said); }
    else {
      const waiting = asked.get(news.answer);
      asked.delete(news.answer);
      if ('error' in news) waiting?.reject(errorFrom(news.error));
      else waiting?.resolve(news.value as never);
    }
  }

  function join(): void {
    fail();
    turn('connecting');
    post(null, { question: { join: true } });
  }

  function tellLeader(question: Question): void {
    if (leader) post(leader, { question });
  }

  function tellAll(news: News): void {
    post(null, { news });
  }

  function tellHead({ room, head }: { room: RoomId; head: number }): void {
    tellAll({ said: { gap: { room, from: head, to: head } } });
  }

  function post(to: string | null, content: Content): void {
    channel.post({ from: options.page, to, ...content } satisfies Word);
  }

  /** What was asked of a page that leads no more: nobody answers it. */
  function fail(): void {
    const waiting = [...asked.values()];
    asked.clear();
    for (const each of waiting) each.reject(new RequestError('offline', 'the connection was lost'));
  }

  function turn(state: ConnectionState): void {
    if (link.state === state) return;
    if (state !== 'open' && state !== 'moving') fail();
    link.state = state;
    emit('state', state);
  }

  return { lead, follow, start, stop, probe, tell, ask };
}

/** What the node would say of this request to one's other connections. */
function echoOf(name: keyof Requests, body: object, user: UserId | undefined): ServerEvent | null {
  if (!user) return null;
  if (name === 'draft') return { draft: body as Requests['draft'] };
  const { room, seq = 0, ordinal = 0, from, service, data } = body as Partial<Requests['read'] & Requests['unread'] & Requests['rpc']> & { room: RoomId };
  if (service === 'draft') return { draft: { room, text: (JSON.parse(data!) as { text: string }).text } };
  if (name !== 'read' && (name !== 'unread' || from == null)) return null;
  return { read: { room, marks: [{ user, seq, ordinal, delivered: 0, ...(from != null && { unread_from: from }) }] } };
}
