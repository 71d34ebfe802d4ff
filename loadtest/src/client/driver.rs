//! The task of one device: executes the core's effects, connects and reconnects. Every `select!` branch is cancel-safe.

use std::collections::HashMap;
use std::time::Duration;

use schema::client::RoomCommand;
use schema::error::ErrorEvent;
use schema::server::History;
use schema::timing::Backoff;
use schema::{CloseCode, Cmid, RoomId};
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep, sleep_until};

use super::core::{Core, Effects, Outcome, PageRequest};
use super::socket::{Received, Socket};
use super::{Api, Error, Settings};
use crate::history::{Clock, Entry, Recorder};

pub(super) type Condition = Box<dyn Fn(&Core) -> bool + Send>;

pub(super) enum Command {
    Submit { room: RoomId, cmid: Cmid, command: RoomCommand, reply: oneshot::Sender<Outcome> },
    Page { request: PageRequest, reply: oneshot::Sender<Result<History, ErrorEvent>> },
    WaitUntil { condition: Condition, met: oneshot::Sender<()> },
    Inspect { inspect: Box<dyn FnOnce(&Core) + Send> },
    End { done: oneshot::Sender<Result<(), Error>> },
}

/// Commands are not accepted while this many bytes are unsent.
const SEND_BUFFER_BYTES_MAX: usize = 8 << 20;
const RECONNECT_DELAY_MIN: Duration = Duration::from_millis(20);
const RECONNECT_DELAY_MAX: Duration = Duration::from_millis(5_120);

pub(super) struct Driver {
    settings: Settings,
    access: String,
    refresh: Option<String>,
    core: Core,
    clock: Clock,
    recorder: Recorder,
    commands: mpsc::Receiver<Command>,
    outcomes: HashMap<Cmid, oneshot::Sender<Outcome>>,
    pages: HashMap<u32, oneshot::Sender<Result<History, ErrorEvent>>>,
    conditions: Vec<(Condition, oneshot::Sender<()>)>,
    backoff: Backoff,
}

/// Why a connection's loop ended.
enum Disconnect {
    /// Reconnect after this delay, or after the backoff.
    Reconnect(Option<Duration>),
    /// The access token is no longer valid.
    TokenRejected,
    /// The node closed with a code that forbids reconnecting.
    Refused(u16),
    Ended(oneshot::Sender<Result<(), Error>>),
    /// The `Client` handle was dropped.
    Dropped,
}

impl Driver {
    pub fn new(settings: Settings, core: Core, clock: Clock, recorder: Recorder, commands: mpsc::Receiver<Command>) -> Self {
        let access = settings.access.clone();
        let refresh = settings.refresh.clone();
        let outcomes = HashMap::new();
        let pages = HashMap::new();
        let conditions = Vec::new();
        let backoff = Backoff::new(RECONNECT_DELAY_MIN, settings.reconnect_max.min(RECONNECT_DELAY_MAX));
        Self { settings, access, refresh, core, clock, recorder, commands, outcomes, pages, conditions, backoff }
    }

    /// Runs until the client is ended or the node forbids reconnecting. An error explains why the client stopped by itself.
    pub async fn run(mut self) -> Result<(), Error> {
        loop {
            let disconnect = match Socket::open(self.settings.target, self.settings.format).await {
                Ok(socket) => self.run_connection(socket).await,
                Err(_) => Disconnect::Reconnect(None),
            };
            let wait = match disconnect {
                Disconnect::Reconnect(wait) => wait,
                Disconnect::TokenRejected => {
                    self.refresh_tokens().await?;
                    None
                }
                Disconnect::Refused(code) => return Err(Error::Closed(code)),
                Disconnect::Dropped => return Ok(()),
                Disconnect::Ended(done) => {
                    let recorded = self.recorder.finish().map_err(Error::History);
                    done.send(recorded).ok();
                    return Ok(());
                }
            };
            let wait = wait.unwrap_or_else(|| self.backoff.next_jittered(rand::random()));
            match self.wait_to_reconnect(wait).await {
                Some(Disconnect::Ended(done)) => {
                    self.record(vec![self.core.end()]);
                    done.send(self.recorder.finish().map_err(Error::History)).ok();
                    return Ok(());
                }
                Some(_) => return Ok(()),
                None => {}
            }
        }
    }

    /// Waits between two connections while still handling commands.
    async fn wait_to_reconnect(&mut self, wait: Duration) -> Option<Disconnect> {
        let over = sleep(wait);
        tokio::pin!(over);
        loop {
            tokio::select! {
                () = &mut over => return None,
                command = self.commands.recv() => {
                    let mut fx = Effects::default();
                    if let Some(disconnect) = self.handle_command(command, &mut fx) {
                        return Some(disconnect);
                    }
                    // Without a socket nothing is sent, and page requests are refused as unavailable.
                    self.apply(None, fx);
                }
            }
        }
    }

    async fn refresh_tokens(&mut self) -> Result<(), Error> {
        let refresh = self.refresh.take().ok_or(Error::Closed(CloseCode::Unauthenticated.number()))?;
        match Api::anonymous(self.settings.target).refresh_as(&refresh, Some(self.settings.device)).await {
            Ok(tokens) => (self.access, self.refresh) = (tokens.access, tokens.refresh),
            Err(error) if super::is_temporary(&error) => self.refresh = Some(refresh),
            Err(error) => return Err(error),
        }
        Ok(())
    }

    async fn run_connection(&mut self, mut socket: Socket) -> Disconnect {
        let mut fx = Effects::default();
        self.core.hello(self.access.clone(), &mut fx);
        self.apply(Some(&mut socket), fx);
        let mut next_ping = Instant::now() + Duration::from_secs(10);
        let mut received_at = Instant::now();
        let disconnect = loop {
            let due = self.core.due_us().map(|due| Duration::from_micros(due.saturating_sub(self.clock.now_us())));
            let wake = due.map_or(next_ping, |due| next_ping.min(Instant::now() + due));
            let mut fx = Effects::default();
            tokio::select! {
                received = socket.receive() => {
                    received_at = Instant::now();
                    if let Err(disconnect) = self.receive(received, &mut socket) {
                        break disconnect;
                    }
                    continue;
                }
                command = self.commands.recv(), if socket.unsent_bytes() < SEND_BUFFER_BYTES_MAX => match self.handle_command(command, &mut fx) {
                    Some(Disconnect::Ended(done)) => {
                        self.record(vec![self.core.end()]);
                        socket.close();
                        return Disconnect::Ended(done);
                    }
                    Some(disconnect) => break disconnect,
                    None => {}
                },
                () = sleep_until(wake) => self.core.send_due(self.clock.now_us(), &mut fx),
            }
            if Instant::now() >= next_ping {
                let heartbeat = Duration::from_millis(self.core.heartbeat_ms.into());
                if received_at.elapsed() > heartbeat * 2 + Duration::from_secs(10) {
                    break Disconnect::Reconnect(None);
                }
                if self.core.is_ready() {
                    self.core.ping(&mut fx);
                }
                next_ping = Instant::now() + heartbeat.mul_f64(rand::random_range(0.5..0.9));
            }
            self.apply(Some(&mut socket), fx);
        };
        let mut fx = Effects::default();
        self.core.on_disconnect(&mut fx);
        self.apply(None, fx);
        disconnect
    }

    /// Handles all buffered events, then checks the conditions once.
    fn receive(&mut self, first: Result<Option<Received>, Error>, socket: &mut Socket) -> Result<(), Disconnect> {
        let mut next = first;
        loop {
            match next {
                Ok(Some(Received::Event(event))) => {
                    let mut fx = Effects::default();
                    self.core.handle_event(self.clock.now_us(), *event, &mut fx);
                    if self.core.is_ready() {
                        self.backoff.reset();
                    }
                    let reconnect = fx.reconnect_ms;
                    self.execute_effects(Some(socket), fx);
                    if let Some(ms) = reconnect {
                        return Err(Disconnect::Reconnect(Some(Duration::from_millis(ms.into()))));
                    }
                }
                Ok(Some(Received::Closed(code))) => return Err(classify_close(code)),
                Ok(None) => break,
                Err(_) => return Err(Disconnect::Reconnect(None)),
            }
            next = socket.try_receive();
        }
        self.check_conditions();
        Ok(())
    }

    fn handle_command(&mut self, command: Option<Command>, fx: &mut Effects) -> Option<Disconnect> {
        let now_us = self.clock.now_us();
        match command {
            None => return Some(Disconnect::Dropped),
            Some(Command::Submit { room, cmid, command, reply }) => {
                self.outcomes.insert(cmid, reply);
                self.core.submit(now_us, room, cmid, command, fx);
            }
            Some(Command::Page { request, reply }) if self.core.is_ready() => {
                let id = self.core.request_page(now_us, request, fx);
                self.pages.insert(id, reply);
            }
            Some(Command::Page { reply, .. }) => {
                reply.send(Err(ErrorEvent::new(0, schema::ErrorCode::Unavailable))).ok();
            }
            Some(Command::WaitUntil { condition, met }) => {
                self.conditions.push((condition, met));
                self.check_conditions();
            }
            Some(Command::Inspect { inspect }) => inspect(&self.core),
            Some(Command::End { done }) => return Some(Disconnect::Ended(done)),
        }
        None
    }

    fn apply(&mut self, socket: Option<&mut Socket>, fx: Effects) {
        self.execute_effects(socket, fx);
        self.check_conditions();
    }

    fn execute_effects(&mut self, socket: Option<&mut Socket>, fx: Effects) {
        self.record(fx.record);
        if let Some(socket) = socket {
            fx.send.iter().for_each(|event| socket.push(event));
        }
        for (cmid, outcome) in fx.finished {
            if let Some(reply) = self.outcomes.remove(&cmid) {
                reply.send(outcome).ok();
            }
        }
        for (id, page) in fx.pages {
            if let Some(reply) = self.pages.remove(&id) {
                reply.send(page).ok();
            }
        }
    }

    fn record(&mut self, entries: Vec<Entry>) {
        if self.recorder.is_enabled() {
            let now_us = self.clock.now_us();
            entries.iter().for_each(|entry| self.recorder.write(now_us, entry));
        }
    }

    fn check_conditions(&mut self) {
        if !self.conditions.is_empty() {
            let core = &self.core;
            for (_, met) in self.conditions.extract_if(.., |(condition, met)| met.is_closed() || condition(core)) {
                met.send(()).ok();
            }
        }
    }
}

fn classify_close(code: u16) -> Disconnect {
    match CloseCode::ALL.iter().find(|known| known.number() == code) {
        Some(CloseCode::Unauthenticated) => Disconnect::TokenRejected,
        Some(known) if !known.may_reconnect() => Disconnect::Refused(code),
        _ => Disconnect::Reconnect(None),
    }
}
