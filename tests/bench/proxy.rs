//! A proxy between clients and a node that forwards all traffic and violates one guarantee once.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex};

use bytes::{Buf, BytesMut};
use loadtest::client::frame::{Incoming, Message};
use loadtest::run::text::Marker;
use schema::client::Post;
use schema::server::Done;
use schema::wire::Format;
use schema::{ClientEvent, Cmid, Event, EventBody, RoomId, ServerEvent};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InjectedBug {
    /// A post is acknowledged and discarded, like a server that acknowledges before persisting and then crashes.
    AckWithoutPersisting,
    /// A post is committed twice, like a server that does not deduplicate by cmid.
    CommitTwice,
    DeliverTwice,
    /// Two events are delivered to one client in the wrong order.
    SwapDeliveries,
    /// Two posts of one user are committed in the wrong order.
    SwapCommits,
    /// An event is never delivered to one client.
    DropDelivery,
    /// An event is delivered to a user who is not a member of its room.
    LeakEvent,
    /// A room's history is served to any user.
    LeakHistory,
    /// A viewer never gets one frame of events.
    DropViewerFrame,
    RepeatViewerFrame,
    /// One user's connection and one viewer's stay open and deliver nothing more, like those of a frozen node.
    GoSilent,
}

pub struct Proxy {
    pub address: SocketAddr,
    shared: Arc<Shared>,
}

struct Shared {
    bug: InjectedBug,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// Text that the reported violation must contain. Once it is set, all traffic is forwarded unchanged.
    expected_violation: Option<String>,
    /// A message to leak to a user who is not in its room.
    leak: Option<(RoomId, bytes::Bytes)>,
    /// By history path, the `Authorization` header of its first reader, who is a member.
    readers: std::collections::HashMap<String, String>,
    /// Only one post is held back at a time.
    is_holding_post: bool,
    /// For each connection that has gone silent, whether it is a viewer's.
    silenced: Vec<bool>,
    /// The highest seq forwarded in each room.
    heads: std::collections::HashMap<RoomId, u64>,
}

/// Per-connection state, including any message that is held back.
#[derive(Default)]
struct ConnectionState {
    event: Option<(Event, bytes::Bytes)>,
    post: Option<Post>,
    /// IDs of the responses that the client must not receive.
    hidden: Vec<u32>,
    /// The rooms that `ready` listed.
    rooms: Vec<RoomId>,
    is_viewer: bool,
    is_silent: bool,
}

impl Proxy {
    pub async fn start(node: SocketAddr, bug: InjectedBug) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let shared = Arc::new(Shared { bug, state: Mutex::default() });
        let task_shared = Arc::clone(&shared);
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                tokio::spawn(proxy_connection(client, node, Arc::clone(&task_shared)));
            }
        });
        Self { address, shared }
    }

    pub fn expected_violation(&self) -> Option<String> {
        self.shared.state.lock().unwrap().expected_violation.clone()
    }
}

/// Traffic other than WebSocket is copied unchanged.
async fn proxy_connection(mut client: TcpStream, node: SocketAddr, shared: Arc<Shared>) {
    let Ok(mut upstream) = TcpStream::connect(node).await else { return };
    client.set_nodelay(true).unwrap();
    upstream.set_nodelay(true).unwrap();
    let Some(head) = read_head(&mut client).await else { return };
    let head = if shared.bug == InjectedBug::LeakHistory { shared.impersonate_first_reader(head) } else { head };
    if upstream.write_all(&head).await.is_err() {
        return;
    }
    if !head.starts_with(b"GET /v1/ws") {
        tokio::io::copy_bidirectional(&mut client, &mut upstream).await.ok();
        return;
    }
    let Some(response) = read_at_least_head(&mut upstream).await else { return };
    let split = response.windows(4).position(|window| window == b"\r\n\r\n").unwrap() + 4;
    if client.write_all(&response[..split]).await.is_err() {
        return;
    }
    let (client_reader, client_writer) = client.into_split();
    let (node_reader, node_writer) = upstream.into_split();
    let connection = Arc::new(Mutex::new(ConnectionState::default()));
    let (to_client, queue) = mpsc::unbounded_channel();
    tokio::spawn(write_to_client(queue, client_writer));
    tokio::spawn(from_client(client_reader, node_writer, to_client.clone(), Arc::clone(&connection), Arc::clone(&shared)));
    from_node(node_reader, BytesMut::from(&response[split..]), to_client, connection, shared).await;
}

async fn read_head(stream: &mut TcpStream) -> Option<Vec<u8>> {
    read_at_least_head(stream).await
}

/// Reads a complete HTTP head and returns it with any bytes that follow.
async fn read_at_least_head(stream: &mut TcpStream) -> Option<Vec<u8>> {
    let mut bytes = Vec::new();
    while !bytes.windows(4).any(|window| window == b"\r\n\r\n") {
        if stream.read_buf(&mut bytes).await.ok()? == 0 {
            return None;
        }
    }
    Some(bytes)
}

async fn write_to_client(mut queue: mpsc::UnboundedReceiver<Vec<u8>>, mut client: OwnedWriteHalf) {
    while let Some(bytes) = queue.recv().await {
        if client.write_all(&bytes).await.is_err() {
            return;
        }
    }
}

async fn from_node(
    mut node: OwnedReadHalf,
    buffered: BytesMut,
    to_client: mpsc::UnboundedSender<Vec<u8>>,
    connection: Arc<Mutex<ConnectionState>>,
    shared: Arc<Shared>,
) {
    let mut incoming = Incoming::with_buffer(buffered);
    loop {
        while let Ok(Some(message)) = incoming.next_message() {
            let frames = match message {
                Message::Text(body) => {
                    shared.on_node_message(&body, &mut connection.lock().unwrap()).iter().map(|body| frame(1, body)).collect()
                }
                Message::Close(_) if connection.lock().unwrap().is_silent => Vec::new(),
                Message::Close(code) => vec![frame(8, &code.to_be_bytes())],
                _ => Vec::new(),
            };
            if frames.into_iter().any(|frame| to_client.send(frame).is_err()) {
                return;
            }
        }
        if !matches!(node.read_buf(&mut incoming.buffer).await, Ok(1..)) {
            return;
        }
    }
}

async fn from_client(
    mut client: OwnedReadHalf,
    mut node: OwnedWriteHalf,
    to_client: mpsc::UnboundedSender<Vec<u8>>,
    connection: Arc<Mutex<ConnectionState>>,
    shared: Arc<Shared>,
) {
    let mut buffer = BytesMut::new();
    loop {
        while let Some((opcode, body)) = next_client_frame(&mut buffer) {
            let to_node = match opcode {
                1 => {
                    let (to_node, responses) = shared.on_client_message(&body, &mut connection.lock().unwrap());
                    responses.iter().for_each(|response| drop(to_client.send(frame(1, response))));
                    to_node
                }
                _ => vec![body],
            };
            let mut out = BytesMut::new();
            to_node.iter().for_each(|body| loadtest::client::frame::write(&mut out, opcode, body, [1, 2, 3, 4]));
            // The node closes a silent connection, which its client must not notice.
            if node.write_all(&out).await.is_err() && !connection.lock().unwrap().is_silent {
                return;
            }
        }
        if !matches!(client.read_buf(&mut buffer).await, Ok(1..)) {
            return;
        }
    }
}

impl Shared {
    /// Replaces the credentials of a history request with those of the room's first reader.
    fn impersonate_first_reader(&self, head: Vec<u8>) -> Vec<u8> {
        let text = String::from_utf8(head).unwrap();
        let path = text.split(['?', ' ']).nth(1).unwrap_or_default().to_owned();
        let authorization = text.lines().find(|line| line.to_lowercase().starts_with("authorization:")).map(str::to_owned);
        let (true, Some(authorization)) = (path.starts_with("/v1/rooms/") && path.ends_with("/messages"), authorization) else {
            return text.into_bytes();
        };
        let mut state = self.state.lock().unwrap();
        let first = state.readers.entry(path).or_insert_with(|| authorization.clone()).clone();
        if first != authorization {
            state.expected_violation.get_or_insert_with(|| "could read".to_owned());
        }
        text.replace(&authorization, &first).into_bytes()
    }

    /// Returns the messages to forward to the node and the responses to send straight back.
    fn on_client_message(&self, body: &[u8], connection: &mut ConnectionState) -> (Vec<Vec<u8>>, Vec<Vec<u8>>) {
        let unchanged = (vec![body.to_vec()], Vec::new());
        let mut state = self.state.lock().unwrap();
        let Ok(ClientEvent::Post(post)) = Format::Json.decode::<ClientEvent>(body) else { return unchanged };
        let Some(marker) = Marker::parse(&post.text) else { return unchanged };
        // The first posts are skipped, so that the affected one has posts before and after it.
        if state.expected_violation.is_some() || marker.number < 3 {
            return unchanged;
        }
        let name = format!("message {} of user {}", marker.number, marker.sender);
        let json = |event: &ClientEvent| Format::Json.encode(event).to_vec();
        match self.bug {
            InjectedBug::AckWithoutPersisting => {
                state.expected_violation = Some(name);
                let seq = state.heads.get(&post.room).copied().unwrap_or(1) + 1;
                let done = Done { id: post.id, room: Some(post.room), seq: Some(seq), ordinal: Some(seq), at: Some(1) };
                (Vec::new(), vec![Format::Json.encode(&ServerEvent::Ok(done)).to_vec()])
            }
            InjectedBug::CommitTwice => {
                state.expected_violation = Some(name);
                let duplicate = Post { id: 4_000_000_000, cmid: different_cmid(post.cmid), prev: None, ..post.clone() };
                connection.hidden.push(duplicate.id);
                (vec![json(&ClientEvent::Post(post)), json(&ClientEvent::Post(duplicate))], Vec::new())
            }
            // The first post is held until the second is sent. Both lose `prev`, which would restore the order.
            InjectedBug::SwapCommits => match connection.post.take() {
                None if state.is_holding_post => unchanged,
                None => {
                    (state.is_holding_post, connection.post) = (true, Some(post));
                    (Vec::new(), Vec::new())
                }
                Some(first) if first.room == post.room => {
                    let marker = Marker::parse(&first.text).unwrap();
                    state.expected_violation = Some(format!("message {} of user {}", marker.number, marker.sender));
                    let late = Post { prev: None, ..first };
                    (vec![json(&ClientEvent::Post(Post { prev: None, ..post })), json(&ClientEvent::Post(late))], Vec::new())
                }
                Some(first) => {
                    state.is_holding_post = false;
                    (vec![json(&ClientEvent::Post(first)), json(&ClientEvent::Post(post))], Vec::new())
                }
            },
            _ => unchanged,
        }
    }

    /// Returns the messages to forward to the client.
    fn on_node_message(&self, body: &bytes::Bytes, connection: &mut ConnectionState) -> Vec<bytes::Bytes> {
        let mut state = self.state.lock().unwrap();
        connection.is_viewer |= body.starts_with(br#"{"snapshot":"#);
        // One event, or several.
        let has_events = body.starts_with(br#"{"event"#);
        match self.bug {
            InjectedBug::GoSilent if connection.is_silent => return Vec::new(),
            InjectedBug::GoSilent if has_events && !state.silenced.contains(&connection.is_viewer) => {
                state.silenced.push(connection.is_viewer);
                connection.is_silent = true;
            }
            InjectedBug::DropViewerFrame if has_events && connection.is_viewer && state.expected_violation.is_none() => {
                state.expected_violation = Some("was due".to_owned());
                return Vec::new();
            }
            InjectedBug::RepeatViewerFrame if has_events && connection.is_viewer && state.expected_violation.is_none() => {
                state.expected_violation = Some("arrived again".to_owned());
                return vec![body.clone(), body.clone()];
            }
            _ => {}
        }
        let event = match Format::Json.decode::<ServerEvent>(body) {
            Ok(ServerEvent::Event(event)) => event,
            Ok(ServerEvent::Ok(done)) if connection.hidden.contains(&done.id) => return Vec::new(),
            Ok(ServerEvent::Ready(ready)) => {
                connection.rooms = ready.rooms.iter().map(|room| room.room).collect();
                return vec![body.clone()];
            }
            _ => return self.prepend_held_event(vec![body.clone()], connection),
        };
        let head = state.heads.entry(event.room).or_default();
        *head = (*head).max(event.seq);
        let EventBody::Message(message) = &event.body else { return self.prepend_held_event(vec![body.clone()], connection) };
        let marker = Marker::parse(&message.text);
        let Some(marker) = marker.filter(|marker| marker.number >= 3 && state.expected_violation.is_none()) else {
            return self.prepend_held_event(vec![body.clone()], connection);
        };
        let name = format!("message {} of user {}", marker.number, marker.sender);
        match self.bug {
            InjectedBug::DeliverTwice => {
                state.expected_violation = Some(name);
                vec![body.clone(), body.clone()]
            }
            InjectedBug::DropDelivery => {
                state.expected_violation = Some(format!("seq {} was not sent", event.seq));
                Vec::new()
            }
            InjectedBug::SwapDeliveries => match connection.event.take() {
                None => {
                    connection.event = Some((event, body.clone()));
                    Vec::new()
                }
                Some((first, first_body)) if first.room == event.room && first.seq + 1 == event.seq => {
                    let EventBody::Message(message) = &first.body else { return vec![first_body, body.clone()] };
                    let marker = Marker::parse(&message.text).unwrap();
                    state.expected_violation = Some(format!("message {} of user {}", marker.number, marker.sender));
                    vec![body.clone(), first_body]
                }
                Some((_, first_body)) => vec![first_body, body.clone()],
            },
            InjectedBug::LeakEvent => {
                if let Some((room, leaked)) = &state.leak
                    && !connection.rooms.contains(room)
                    && !connection.rooms.is_empty()
                {
                    let leaked = leaked.clone();
                    state.expected_violation = Some("who is not a member".to_owned());
                    return vec![leaked, body.clone()];
                }
                state.leak = Some((event.room, body.clone()));
                vec![body.clone()]
            }
            _ => vec![body.clone()],
        }
    }

    /// A held event is sent before any message other than its successor.
    fn prepend_held_event(&self, mut bodies: Vec<bytes::Bytes>, connection: &mut ConnectionState) -> Vec<bytes::Bytes> {
        if let Some((_, first)) = connection.event.take() {
            bodies.insert(0, first);
        }
        bodies
    }
}

fn different_cmid(cmid: Cmid) -> Cmid {
    let mut bytes = *cmid.as_bytes();
    bytes[15] ^= 0xff;
    Cmid::from_bytes(bytes)
}

/// Encodes an unmasked frame.
fn frame(opcode: u8, body: &[u8]) -> Vec<u8> {
    let mut frame = vec![0x80 | opcode];
    match body.len() {
        short @ 0..=125 => frame.push(short as u8),
        middle @ 126..=0xffff => {
            frame.push(126);
            frame.extend_from_slice(&(middle as u16).to_be_bytes());
        }
        long => {
            frame.push(127);
            frame.extend_from_slice(&(long as u64).to_be_bytes());
        }
    }
    frame.extend_from_slice(body);
    frame
}

/// Decodes the next complete client frame. Clients never fragment messages.
fn next_client_frame(buffer: &mut BytesMut) -> Option<(u8, Vec<u8>)> {
    let (opcode, length) = (buffer.first()? & 0x0f, usize::from(buffer.get(1)? & 0x7f));
    let (head, length) = match length {
        126 => (4, usize::from(u16::from_be_bytes([*buffer.get(2)?, *buffer.get(3)?]))),
        127 => (10, u64::from_be_bytes(buffer.get(2..10)?.try_into().ok()?) as usize),
        short => (2, short),
    };
    if buffer.len() < head + 4 + length {
        return None;
    }
    let mask: [u8; 4] = buffer[head..head + 4].try_into().ok()?;
    buffer.advance(head + 4);
    let mut body = buffer.split_to(length).to_vec();
    body.iter_mut().enumerate().for_each(|(index, byte)| *byte ^= mask[index % 4]);
    Some((opcode, body))
}
