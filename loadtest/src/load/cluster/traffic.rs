//! Background traffic for the failover benchmark: users post continuously to many rooms through every node. The open loop runs on its own
//! thread, so other work does not affect its timing. Its connections never retry, so the results show exactly what the nodes returned.

use std::net::SocketAddr;
use std::sync::mpsc::{self, Sender, TryRecvError};
use std::thread::JoinHandle;
use std::time::Duration;

use anyhow::{Context, anyhow, ensure};
use schema::RoomId;

use crate::client::Target;
use crate::counting::{Clients, Policy, hubbub, now_us};
use crate::load::Error;
use crate::users::TestUser;

pub struct Plan {
    pub users: Vec<TestUser>,
    pub addresses: Vec<SocketAddr>,
    /// User `n % users.len()` posts in room `n`.
    pub rooms: Vec<RoomId>,
    /// Four of five posts go to the first `busy_rooms` rooms, in round-robin order, and the rest to the other rooms.
    pub busy_rooms: usize,
    pub per_second: f64,
}

type Command = Box<dyn FnOnce(&mut Generator) -> Result<(), Error> + Send>;

/// A handle to the traffic thread, which stops at the first error or when the handle is dropped.
pub struct Traffic {
    commands: Sender<Command>,
    thread: Option<JoinHandle<Result<(), Error>>>,
}

impl Traffic {
    pub fn start(plan: Plan) -> Result<Self, Error> {
        ensure!(plan.busy_rooms > 0 && plan.busy_rooms < plan.rooms.len(), "both busy and quiet rooms are required");
        let nodes = plan.addresses.len();
        let logins: Vec<_> = plan.users.iter().flat_map(|user| vec![user.clone(); nodes]).collect();
        let mut clients = Clients::new(hubbub::adapter(&plan.rooms, &logins, |member| Target::new(plan.addresses[member % nodes])))?;
        clients.ledger.policy = Policy::CountRefusals;
        let mut generator = Generator { plan, clients, is_open: vec![false; logins.len()], posted: 0 };
        (0..nodes).try_for_each(|node| generator.open(node))?;
        let (commands, receiver) = mpsc::channel();
        Ok(Self { commands, thread: Some(std::thread::spawn(move || generator.run(&receiver))) })
    }

    /// Runs `command` between two posts. The posts that fall due meanwhile are sent afterwards.
    pub fn call<T: Send + 'static>(
        &mut self,
        command: impl FnOnce(&mut Generator) -> Result<T, Error> + Send + 'static,
    ) -> Result<T, Error> {
        let (reply, response) = mpsc::channel();
        self.commands.send(Box::new(move |generator| command(generator).map(|value| drop(reply.send(value))))).ok();
        response.recv().map_err(|_| match self.thread.take().map(JoinHandle::join) {
            Some(Ok(Err(error))) => error,
            _ => anyhow!("traffic has stopped"),
        })
    }
}

/// User `u` is member `u * nodes + n` on node `n`.
pub struct Generator {
    plan: Plan,
    clients: Clients,
    /// By member.
    is_open: Vec<bool>,
    posted: usize,
}

impl Generator {
    fn run(mut self, commands: &mpsc::Receiver<Command>) -> Result<(), Error> {
        let start_us = now_us();
        let busy_rooms = self.plan.busy_rooms;
        let quiet_rooms = self.plan.rooms.len() - busy_rooms;
        let mut n: usize = 0;
        loop {
            while let Some(due_us) = Some(start_us + (n as f64 * 1e6 / self.plan.per_second) as u64).filter(|due_us| *due_us <= now_us()) {
                self.post(if n.is_multiple_of(5) { busy_rooms + (n / 5) % quiet_rooms } else { (n - n / 5) % busy_rooms }, due_us)?;
                n += 1;
            }
            self.clients.step(Duration::from_millis(1))?;
            match commands.try_recv() {
                Ok(command) => command(&mut self)?,
                Err(TryRecvError::Empty) => {}
                Err(TryRecvError::Disconnected) => return Ok(()),
            }
        }
    }

    /// Posts through one of the open nodes that the author is connected to, in round-robin order.
    fn post(&mut self, room: usize, due_us: u64) -> Result<(), Error> {
        let nodes = self.plan.addresses.len();
        let first = room % self.plan.users.len() * nodes;
        let open = (first..first + nodes).filter(|member| self.is_open[*member]);
        let member = open.clone().nth(self.posted % open.count().max(1));
        let member = member.with_context(|| format!("the author of room {room} is not connected to a running node"))?;
        self.posted += 1;
        self.clients.ledger.offer(member, room, due_us);
        self.clients.flush(member)
    }

    fn members_on(&self, node: usize) -> Vec<usize> {
        let nodes = self.plan.addresses.len();
        (0..self.plan.users.len()).map(|user| user * nodes + node).collect()
    }

    pub fn open(&mut self, node: usize) -> Result<(), Error> {
        let members = self.members_on(node);
        members.iter().for_each(|member| self.is_open[*member] = true);
        self.clients.join(members.into_iter())
    }

    /// Disconnects from a node once no post is in flight.
    pub fn close(&mut self, node: usize) -> Result<(), Error> {
        self.wait_for_responses()?;
        for member in self.members_on(node) {
            self.is_open[member] = false;
            self.clients.suspend(member)?;
        }
        Ok(())
    }

    /// Posts to every room now, and returns each room's longest wait for a response.
    pub fn burst(&mut self) -> Result<Vec<u64>, Error> {
        self.take_longest_waits();
        let now_us = now_us();
        (0..self.plan.rooms.len()).try_for_each(|room| self.post(room, now_us))?;
        self.wait_for_responses()?;
        Ok(self.take_longest_waits())
    }

    /// Returns the number of posts that were refused since the previous call.
    pub(crate) fn take_refusals(&mut self) -> Result<u64, Error> {
        Ok(self.clients.take_counts().refused)
    }

    pub(crate) fn wait_for_responses(&mut self) -> Result<(), Error> {
        self.clients.wait_until("the responses to posts", |ledger| ledger.is_answered())
    }

    fn take_longest_waits(&mut self) -> Vec<u64> {
        self.clients.ledger.rooms.iter_mut().map(|room| std::mem::take(&mut room.longest_wait_us)).collect()
    }
}
