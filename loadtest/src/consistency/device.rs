//! One connection of a checked user. It never fetches, and reconnects only if the server closes the socket or asks it to, because
//! either would repair the faults that the check looks for.

use std::cell::{Cell, RefCell};
use std::collections::HashMap;
use std::time::Duration;

use schema::{ClientEvent, RoomId, ServerEvent, client};
use tokio::sync::{Mutex, mpsc, oneshot};
use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::expected::{Change, Position};
use super::judge::Observation;
use super::population::{ATTEMPT_TIMEOUT, PERMANENT_DEVICES, Population, RETRY_DELAY};
use super::view::View;
use crate::client::{Error, Received, Socket, Target};

/// The protocol guide's minimum for the response to `hello`.
const HELLO_TIMEOUT: Duration = Duration::from_secs(20);
/// A crash of the socket's node may lose the markers that it acknowledged this recently.
const MARKER_LOSS_WINDOW: Duration = Duration::from_secs(10);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    Acknowledged,
    Refused,
    Unknown,
}

enum Command {
    Send(Change, oneshot::Sender<Outcome>),
    /// Closes the connection, if any, and connects to this node.
    Open(usize),
}

pub struct Device {
    commands: mpsc::UnboundedSender<Command>,
    inbox: Mutex<mpsc::UnboundedReceiver<Command>>,
    /// The latest connection's view, with the events that earlier connections received since the last check.
    pub observation: RefCell<Observation>,
    pub is_open: Cell<bool>,
}

impl Device {
    pub fn new() -> Self {
        let (commands, inbox) = mpsc::unbounded_channel();
        let observation = RefCell::new(Observation { source: String::new(), is_live: true, view: View::default() });
        Self { commands, inbox: Mutex::new(inbox), observation, is_open: Cell::new(false) }
    }

    pub fn open(&self, node: usize) {
        self.commands.send(Command::Open(node)).ok();
    }

    pub fn lists(&self, room: RoomId) -> bool {
        self.observation.borrow().view.rooms.contains_key(&room)
    }

    /// Makes one attempt.
    pub async fn send(&self, change: Change) -> Outcome {
        let (reply, outcome) = oneshot::channel();
        self.commands.send(Command::Send(change, reply)).ok();
        timeout(ATTEMPT_TIMEOUT, outcome).await.ok().and_then(Result::ok).unwrap_or(Outcome::Unknown)
    }
}

/// A request that the client makes by itself after `ready`, and repeats until it is answered.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Restore {
    Watch,
    Marker(RoomId, Position),
}

enum Pending {
    Change(Change, oneshot::Sender<Outcome>),
    Restore(Restore),
}

enum Disconnect {
    /// The server closed the connection or asked for a reconnect.
    Asked(Duration),
    /// The connection broke without a close frame, as it does in a crash.
    Lost,
    Reopen(usize),
}

struct Driver<'a> {
    population: &'a Population,
    user: usize,
    device: &'a Device,
    last_id: u32,
    pending: HashMap<u32, Pending>,
    restores: Vec<Restore>,
    /// The markers acknowledged within `MARKER_LOSS_WINDOW`, and possibly older ones.
    recent_markers: Vec<(Instant, Restore)>,
}

/// Keeps device `number` of a user connected. It never returns.
pub async fn run(population: &Population, user: usize, number: usize) {
    let device = &population.users[user].devices[number];
    let mut inbox = device.inbox.lock().await;
    let mut node = user + number;
    if number >= PERMANENT_DEVICES
        && let Some(Command::Open(first)) = inbox.recv().await
    {
        node = first;
    }
    let mut driver =
        Driver { population, user, device, last_id: 0, pending: HashMap::new(), restores: Vec::new(), recent_markers: Vec::new() };
    loop {
        let disconnect = match driver.connect(population.node(node), number).await {
            Some(socket) => driver.serve(socket, &mut inbox).await,
            None => Disconnect::Asked(RETRY_DELAY),
        };
        device.is_open.set(false);
        driver.pending.clear();
        node += 1;
        match disconnect {
            Disconnect::Asked(delay) => sleep(delay).await,
            Disconnect::Reopen(next) => node = next,
            // The marker is resent whatever `ready` shows, which may be a copy that is not stored either.
            Disconnect::Lost => {
                driver.forget_old_markers();
                driver.restores.extend(driver.recent_markers.drain(..).map(|(_, marker)| marker));
            }
        }
    }
}

impl Driver<'_> {
    async fn connect(&mut self, target: Target, number: usize) -> Option<Socket> {
        let login = &self.population.users[self.user].login;
        let credentials = login.credentials(target).await;
        let (socket, ready) = timeout(HELLO_TIMEOUT, Socket::sign_in(target, &credentials)).await.ok()?.ok()?;
        let mut observation = self.device.observation.borrow_mut();
        observation.view.restart(login.id, ready.rooms);
        observation.source = format!("connection {number} of {} to {}", login.name, target.node);
        self.device.is_open.set(true);
        if !self.restores.contains(&Restore::Watch) {
            self.restores.push(Restore::Watch);
        }
        Some(socket)
    }

    async fn serve(&mut self, mut socket: Socket, inbox: &mut mpsc::UnboundedReceiver<Command>) -> Disconnect {
        let mut restore_at = Instant::now();
        loop {
            tokio::select! {
                received = socket.receive() => match received {
                    Ok(Some(Received::Event(frame))) => match *frame {
                        ServerEvent::Reconnect(reconnect) => {
                            socket.close();
                            return Disconnect::Asked(Duration::from_millis(reconnect.delay_ms.into()));
                        }
                        ServerEvent::Ok(done) => self.finish(done.id, Outcome::Acknowledged),
                        ServerEvent::Error(refusal) if refusal.code.is_temporary() => self.finish(refusal.id, Outcome::Unknown),
                        ServerEvent::Error(refusal) => self.finish(refusal.id, Outcome::Refused),
                        frame => self.device.observation.borrow_mut().view.apply(frame),
                    },
                    Ok(Some(Received::Closed(_))) => return Disconnect::Asked(RETRY_DELAY),
                    // A reconnect would repair whatever an undecodable frame should have changed.
                    Ok(None) | Err(Error::Event(_)) => {}
                    Err(_) => return Disconnect::Lost,
                },
                Some(command) = inbox.recv() => match command {
                    Command::Open(node) => {
                        socket.close();
                        return Disconnect::Reopen(node);
                    }
                    // The attempt timed out while the device was offline.
                    Command::Send(_, reply) if reply.is_closed() => {}
                    Command::Send(change, reply) => self.send(&mut socket, Pending::Change(change, reply)),
                },
                () = sleep_until(restore_at), if !self.restores.is_empty() => {
                    restore_at = Instant::now() + ATTEMPT_TIMEOUT;
                    for restore in self.restores.clone() {
                        self.send(&mut socket, Pending::Restore(restore));
                    }
                }
            }
        }
    }

    fn send(&mut self, socket: &mut Socket, request: Pending) {
        self.last_id += 1;
        let id = self.last_id;
        socket.push(&match &request {
            Pending::Change(Change::Marker(room, marker), _) | Pending::Restore(Restore::Marker(room, marker)) => {
                ClientEvent::Read(client::Read { id, room: *room, seq: marker.seq, ordinal: marker.ordinal })
            }
            Pending::Change(Change::Draft(room, text), _) => ClientEvent::Draft(client::Draft { id, room: *room, text: text.clone() }),
            Pending::Change(Change::Status(status), _) => ClientEvent::Presence(client::Presence { id, status: *status }),
            Pending::Restore(Restore::Watch) => ClientEvent::Watch(client::Watch { id, users: self.population.watched_by(self.user) }),
        });
        self.pending.insert(id, request);
    }

    fn finish(&mut self, id: u32, outcome: Outcome) {
        match self.pending.remove(&id) {
            Some(Pending::Change(change, reply)) => {
                if outcome == Outcome::Acknowledged {
                    self.apply_own(change);
                }
                reply.send(outcome).ok();
            }
            Some(Pending::Restore(restore)) if outcome != Outcome::Unknown => {
                self.restores.retain(|other| *other != restore);
                let Restore::Marker(room, marker) = restore else { return };
                if outcome == Outcome::Acknowledged {
                    self.apply_own(Change::Marker(room, marker));
                } else {
                    self.population.users[self.user].expected.borrow_mut().withdraw_marker(room, marker);
                }
            }
            _ => {}
        }
    }

    fn apply_own(&mut self, change: Change) {
        if let Change::Marker(room, marker) = change {
            self.forget_old_markers();
            self.recent_markers.push((Instant::now(), Restore::Marker(room, marker)));
        }
        self.device.observation.borrow_mut().view.apply_change(change);
    }

    fn forget_old_markers(&mut self) {
        self.recent_markers.retain(|(acknowledged_at, _)| acknowledged_at.elapsed() < MARKER_LOSS_WINDOW);
    }
}
