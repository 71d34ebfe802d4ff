//! Proptest strategies for the round-trip tests. Numbers and strings favour the boundaries at which an encoding changes.

use proptest::collection::vec;
use proptest::option;
use proptest::prelude::*;
use schema::access::{RoomAccess, ViewerPolicy};
use schema::client::{self, ClientEvent, Status};
use schema::error::ErrorEvent;
use schema::event::*;
use schema::server::{self, ServerEvent};
use schema::viewer::{self, SubscriptionStart, UnsubscribeReason};
use schema::{Cmid, DeviceId, ErrorCode, InstallationId, LoginId, RoomId, UserId};
use uuid::Uuid;

/// Values around the points where MessagePack changes width or JSON loses precision.
pub fn number() -> BoxedStrategy<u64> {
    prop_oneof![
        0..3u64,
        126..130u64,
        254..258u64,
        65_534..65_538u64,
        (1u64 << 32) - 2..(1 << 32) + 2,
        Just((1u64 << 53) - 1),
        Just(u64::MAX),
        any::<u64>()
    ]
    .boxed()
}

fn small() -> BoxedStrategy<u32> {
    prop_oneof![0..3u32, 126..130u32, Just(u32::MAX), any::<u32>()].boxed()
}

fn text() -> BoxedStrategy<String> {
    let nasty = prop_oneof![
        Just(String::new()),
        Just("\u{0}\u{1f}\"\\/\u{7f}\u{2028}\u{feff}".to_owned()),
        Just("👩‍👩‍👧‍👦 \u{202e}abc".to_owned()),
        Just("x".repeat(70_000)),
    ];
    prop_oneof![4 => any::<String>(), 1 => nasty, 1 => "[ -~]{30,34}"].boxed()
}

fn uuid() -> BoxedStrategy<Uuid> {
    any::<[u8; 16]>().prop_map(Uuid::from_bytes).boxed()
}
fn user() -> BoxedStrategy<UserId> {
    uuid().prop_map(UserId).boxed()
}
fn room() -> BoxedStrategy<RoomId> {
    uuid().prop_map(RoomId).boxed()
}
fn cmid() -> BoxedStrategy<Cmid> {
    uuid().prop_map(Cmid).boxed()
}

fn role() -> BoxedStrategy<Role> {
    prop_oneof![Just(Role::Guest), Just(Role::Member), Just(Role::Moderator), Just(Role::Owner)].boxed()
}
fn kind() -> BoxedStrategy<RoomKind> {
    prop_oneof![Just(RoomKind::Direct), Just(RoomKind::Group), Just(RoomKind::Channel), Just(RoomKind::Workspace)].boxed()
}
fn status() -> BoxedStrategy<Status> {
    use Status::*;
    prop_oneof![Just(Online), Just(Idle), Just(Busy), Just(Away), Just(Invisible), Just(Offline)].boxed()
}

pub fn settings() -> BoxedStrategy<RoomSettings> {
    (text(), text(), option::of(room()), any::<bool>(), any::<bool>())
        .prop_map(|(name, topic, workspace, public, archived)| RoomSettings { name, topic, workspace, public, archived })
        .boxed()
}

fn access() -> BoxedStrategy<RoomAccess> {
    use ViewerPolicy::*;
    (prop_oneof![Just(Closed), Just(Token), Just(SignedIn), Just(Anyone)], any::<bool>(), any::<bool>())
        .prop_map(|(viewers, post, react)| RoomAccess { viewers, post, react })
        .boxed()
}

fn body() -> BoxedStrategy<EventBody> {
    let member = (user(), role()).prop_map(|(user, role)| Member { user, role });
    let origin = (number(), option::of(text())).prop_map(|(at, thread)| Origin { at, thread });
    let message = (text(), option::of(number()), option::of(origin)).prop_map(|(text, reply, origin)| Message {
        text,
        reply,
        origin,
        ..Default::default()
    });
    prop_oneof![
        (kind(), settings(), vec(member, 0..20)).prop_map(|(kind, settings, members)| EventBody::Created { kind, settings, members }),
        message.prop_map(EventBody::Message),
        (number(), text()).prop_map(|(target, text)| EventBody::Edit { target, text, silent: false }),
        (number(), option::of(text())).prop_map(|(target, reason)| EventBody::Delete { target, reason }),
        (number(), text(), any::<bool>()).prop_map(|(target, emoji, on)| EventBody::React { target, emoji, on }),
        (number(), any::<bool>()).prop_map(|(target, on)| EventBody::Pin { target, on }),
        (user(), option::of(role()), small(), option::of(number())).prop_map(|(user, role, members, previous)| EventBody::Member {
            user,
            role,
            members,
            previous
        }),
        settings().prop_map(EventBody::Settings),
        access().prop_map(EventBody::AccessChanged),
        Just(EventBody::Erased),
    ]
    .boxed()
}

pub fn event() -> BoxedStrategy<Event> {
    (room(), number(), number(), number(), user(), cmid(), body())
        .prop_map(|(room, seq, ordinal, at, user, cmid, body)| Event { room, seq, ordinal, at, user, cmid, body })
        .boxed()
}

/// A strategy for an ordered request: the common header and the given fields.
macro_rules! ordered {
    ($name:ident { $($field:ident: $strategy:expr),* }) => {
        ((small(), room(), cmid(), number(), option::of(cmid())), ($($strategy,)*)).prop_map(|((id, room, cmid, after, prev), ($($field,)*))| {
            client::$name { id, room, cmid, after, prev, $($field),* }
        })
    };
}

fn ordered_event() -> BoxedStrategy<ClientEvent> {
    prop_oneof![
        ordered!(Post { text: text(), reply: option::of(number()), attachments: Just(Vec::new()), thread: Just(None), custom: Just(None) })
            .prop_map(ClientEvent::Post),
        ordered!(Edit { target: number(), text: text() }).prop_map(ClientEvent::Edit),
        ordered!(Delete { target: number(), reason: option::of(text()) }).prop_map(ClientEvent::Delete),
        ordered!(React { target: number(), emoji: text(), on: any::<bool>() }).prop_map(ClientEvent::React),
        ordered!(Pin { target: number(), on: any::<bool>() }).prop_map(ClientEvent::Pin),
        ordered!(Invite { user: user() }).prop_map(ClientEvent::Invite),
        ordered!(Kick { user: user() }).prop_map(ClientEvent::Kick),
        ordered!(SetRole { user: user(), role: role() }).prop_map(ClientEvent::Role),
        ordered!(Create { kind: kind(), settings: settings(), members: vec(user(), 0..20) }).prop_map(ClientEvent::Create),
        ordered!(Settings { settings: settings() }).prop_map(ClientEvent::Settings),
        (small(), room(), cmid(), number(), option::of(cmid()), any::<bool>()).prop_map(|(id, room, cmid, after, prev, join)| match join {
            true => ClientEvent::Join(client::Join { id, room, cmid, after, prev }),
            false => ClientEvent::Leave(client::Leave { id, room, cmid, after, prev }),
        }),
    ]
    .boxed()
}

fn hello() -> BoxedStrategy<ClientEvent> {
    let resume = (room(), number()).prop_map(|(room, seq)| client::Resume { room, seq });
    (option::of(text()), option::of(text()), uuid().prop_map(DeviceId), vec(resume, 0..20))
        .prop_map(|(token, ticket, device, resume)| ClientEvent::Hello(client::Hello { token, ticket, device, resume }))
        .boxed()
}

fn history() -> BoxedStrategy<ClientEvent> {
    let position = || option::of(number());
    (small(), room(), position(), position(), position(), position(), option::of(any::<u16>()))
        .prop_map(|(id, room, before, after, around, at, limit)| {
            ClientEvent::History(client::History { id, room, before, after, around, at, limit, totals: false })
        })
        .boxed()
}

fn viewer_request() -> BoxedStrategy<ClientEvent> {
    prop_oneof![
        (small(), option::of(room()), option::of(text()), option::of(text()), option::of(number()))
            .prop_map(|(id, room, name, token, after)| ClientEvent::Subscribe(client::Subscribe { id, room, name, token, after })),
        (small(), room()).prop_map(|(id, room)| ClientEvent::Unsubscribe(client::Unsubscribe { id, room })),
        (small(), text(), option::of(room())).prop_map(|(id, token, room)| ClientEvent::Renew(client::Renew { id, token, room })),
        vec(room(), 0..40).prop_map(|rooms| ClientEvent::Show(client::Show { rooms })),
        (small(), room(), option::of(number()), option::of(any::<u16>()))
            .prop_map(|(id, room, before, limit)| ClientEvent::Messages(client::Messages { id, room, before, limit, totals: false })),
    ]
    .boxed()
}

pub fn client_event() -> BoxedStrategy<ClientEvent> {
    let id = small;
    prop_oneof![
        8 => ordered_event(),
        1 => hello(),
        1 => history(),
        2 => viewer_request(),
        4 => prop_oneof![
            (id(), room(), number(), number()).prop_map(|(id, room, seq, ordinal)| ClientEvent::Read(client::Read { id, room, seq, ordinal })),
            (id(), room(), option::of(number())).prop_map(|(id, room, from)| ClientEvent::Unread(client::Unread { id, room, from })),
            (room(), number()).prop_map(|(room, seq)| ClientEvent::Delivered(client::Delivered { room, seq })),
            (id(), room(), text()).prop_map(|(id, room, text)| ClientEvent::Draft(client::Draft { id, room, text })),
            (room(), any::<bool>()).prop_map(|(room, on)| ClientEvent::Typing(client::Typing { room, on })),
            (id(), status()).prop_map(|(id, status)| ClientEvent::Presence(client::Presence { id, status })),
            (id(), vec(user(), 0..200)).prop_map(|(id, users)| ClientEvent::Watch(client::Watch { id, users })),
            (id(), room(), number(), number()).prop_map(|(id, room, from, to)| ClientEvent::StateHash(client::StateHash { id, room, from, to })),
            (room(), text(), text()).prop_map(|(room, kind, data)| ClientEvent::Signal(client::Signal { room, kind, data })),
            id().prop_map(|id| ClientEvent::Ping(client::Ping { id })),
        ],
    ]
    .boxed()
}

fn room_state() -> BoxedStrategy<server::RoomState> {
    let ids = (room(), kind(), settings(), role(), option::of(user()), small(), small());
    let marks = (number(), number(), number(), number(), number(), option::of(number()));
    (ids, marks, vec(number(), 0..20), text())
        .prop_map(
            |(
                (room, kind, settings, role, peer, members, online),
                (head, ordinal, at, read_seq, read_ordinal, unread_from),
                mentions,
                draft,
            )| {
                server::RoomState {
                    room,
                    kind,
                    settings,
                    role,
                    head,
                    ordinal,
                    at,
                    read_seq,
                    read_ordinal,
                    unread: None,
                    unread_from,
                    mentions,
                    draft,
                    peer,
                    members,
                    online,
                    encrypted_since: None,
                }
            },
        )
        .boxed()
}

fn ready() -> BoxedStrategy<ServerEvent> {
    let ids = (user(), uuid(), uuid(), uuid());
    let limit_values = (small(), small(), any::<u16>(), small(), any::<u16>(), any::<u16>());
    (any::<u16>(), ids, number(), small(), limit_values, vec(room_state(), 0..4), vec(text(), 0..3))
        .prop_map(|(level, (user, login, device, installation), now, heartbeat_ms, limit_values, rooms, nodes)| {
            let (message_bytes_max, text_bytes_max, requests_in_flight_max, resume_events_max, watch_max, page_max) = limit_values;
            let limits =
                server::ClientLimits { message_bytes_max, text_bytes_max, requests_in_flight_max, resume_events_max, watch_max, page_max };
            let (login, device, installation) = (LoginId(login), DeviceId(device), InstallationId(installation));
            ServerEvent::Ready(server::Ready { level, user, login, device, installation, now, heartbeat_ms, limits, rooms, nodes })
        })
        .boxed()
}

fn page() -> BoxedStrategy<ServerEvent> {
    (small(), room(), [number(), number(), number(), number()], vec(event(), 0..6), vec(event(), 0..6))
        .prop_map(|(id, room, [from, to, head, ordinal], events, marks)| {
            ServerEvent::History(server::History { id, room, from, to, head, ordinal, events, marks, reactions: Vec::new() })
        })
        .boxed()
}

fn response() -> BoxedStrategy<ServerEvent> {
    let done = (small(), option::of(room()), option::of(number()), option::of(number()), option::of(number()));
    let refusal = (small(), 0..ErrorCode::ALL.len(), text(), option::of(small()));
    prop_oneof![
        done.prop_map(|(id, room, seq, ordinal, at)| ServerEvent::Ok(server::Done { id, room, seq, ordinal, at })),
        refusal.prop_map(|(id, code, message, retry_after_ms)| {
            ServerEvent::Error(ErrorEvent { id, code: ErrorCode::ALL[code], message, retry_after_ms, reason: None })
        }),
        (small(), room(), number(), number(), text()).prop_map(|(id, room, from, to, hash)| ServerEvent::StateHash(server::StateHash {
            id,
            room,
            from,
            to,
            hash
        })),
        small().prop_map(|id| ServerEvent::Pong(server::Pong { id })),
    ]
    .boxed()
}

fn notification() -> BoxedStrategy<ServerEvent> {
    let mark = (user(), number(), number(), number(), option::of(number()))
        .prop_map(|(user, seq, delivered, ordinal, unread_from)| server::ReadMark { user, seq, delivered, ordinal, unread_from });
    let user_status =
        (user(), status(), option::of(number())).prop_map(|(user, status, last_seen)| server::UserStatus { user, status, last_seen });
    prop_oneof![
        (room(), number(), number()).prop_map(|(room, from, to)| ServerEvent::Gap(server::Gap { room, from, to })),
        (room(), number()).prop_map(|(room, head)| ServerEvent::Behind(server::Behind { room, head })),
        (room(), vec(user(), 0..4), small()).prop_map(|(room, users, count)| ServerEvent::Typing(server::Typing { room, users, count })),
        (room(), vec(mark, 0..6)).prop_map(|(room, marks)| ServerEvent::Read(server::Read { room, marks })),
        vec(user_status, 0..6).prop_map(|users| ServerEvent::Presence(server::Presence { users })),
        (room(), small()).prop_map(|(room, count)| ServerEvent::Online(server::Online { room, count })),
        (room(), text()).prop_map(|(room, text)| ServerEvent::Draft(server::Draft { room, text })),
        (room(), number(), user()).prop_map(|(room, seq, user)| ServerEvent::Notify(server::Notify { room, seq, user })),
        (room(), user(), text(), text()).prop_map(|(room, user, kind, data)| ServerEvent::Signal(server::Signal {
            room,
            user,
            kind,
            data
        })),
        Just(ServerEvent::Draining {}),
        small().prop_map(|delay_ms| ServerEvent::Reconnect(server::Reconnect { delay_ms, node: None })),
    ]
    .boxed()
}

fn authors() -> BoxedStrategy<Vec<viewer::Author>> {
    vec((user(), text()).prop_map(|(user, name)| viewer::Author { user, name }), 0..4).boxed()
}

fn subscribed() -> BoxedStrategy<ServerEvent> {
    let start = prop_oneof![Just(SubscriptionStart::Recent), Just(SubscriptionStart::Resumed), Just(SubscriptionStart::Skipped)];
    let state = (room(), uuid().prop_map(InstallationId), small(), settings(), access(), small());
    (state, [number(), number(), number()], start, vec(event(), 0..4), vec(event(), 0..4), authors())
        .prop_map(|(state, [head, ordinal, from], start, events, marks, authors)| {
            let (room, installation, heartbeat_ms, settings, access, viewers) = state;
            ServerEvent::Subscribed(Box::new(viewer::Subscribed {
                room,
                installation,
                heartbeat_ms,
                settings,
                access,
                viewers,
                head,
                ordinal,
                start,
                from,
                events,
                marks,
                authors,
            }))
        })
        .boxed()
}

fn audience_event() -> BoxedStrategy<ServerEvent> {
    let count = (number(), small(), small()).prop_map(|(seq, read, delivered)| viewer::ReadCount { seq, read, delivered });
    let reason = prop_oneof![Just(UnsubscribeReason::Closed), Just(UnsubscribeReason::Banned)];
    let page = (small(), room(), [number(), number(), number()], vec(event(), 0..4), vec(event(), 0..4), authors());
    prop_oneof![
        subscribed(),
        page.prop_map(|(id, room, [from, to, head], events, marks, authors)| {
            ServerEvent::Messages(viewer::MessagePage { id, room, from, to, head, events, marks, authors, reactions: Vec::new() })
        }),
        (room(), reason).prop_map(|(room, reason)| ServerEvent::Unsubscribed(viewer::Unsubscribed { room, reason })),
        (small(), option::of(room()))
            .prop_map(|(expires_in_ms, room)| ServerEvent::TokenExpiring(server::TokenExpiring { expires_in_ms, room })),
        (room(), authors()).prop_map(|(room, authors)| ServerEvent::Authors(viewer::Authors { room, authors })),
        (room(), small()).prop_map(|(room, count)| ServerEvent::Viewers(viewer::Viewers { room, count })),
        (room(), vec(count, 0..6)).prop_map(|(room, counts)| ServerEvent::ReadCounts(viewer::ReadCounts { room, counts })),
    ]
    .boxed()
}

pub fn server_event() -> BoxedStrategy<ServerEvent> {
    prop_oneof![
        2 => event().prop_map(ServerEvent::Event),
        1 => (room(), vec(event(), 0..4)).prop_map(|(room, events)| ServerEvent::Events(server::Events { room, events })),
        1 => ready(),
        1 => room_state().prop_map(ServerEvent::Room),
        1 => page(),
        2 => response(),
        3 => notification(),
        2 => audience_event(),
    ]
    .boxed()
}
