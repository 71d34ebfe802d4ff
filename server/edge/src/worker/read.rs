//! Reads sockets through the parser into complete messages, and decides when reading pauses.

use std::io::{self, Read};

use hubbub_config::limits::Limits;
use schema::CloseCode;

use super::IoWorker;
use crate::frame::{Opcode, write_close, write_frame};
use crate::parser::Item;
use crate::slab::{Entry, Phase};

/// A live connection is read while it is below its request limit, its outbox has space for responses, and it is not draining.
pub(super) fn may_read(entry: &Entry, limits: &Limits) -> bool {
    match entry.phase {
        Phase::AwaitingHello => true,
        Phase::Live => {
            let queued_bytes = entry.outbox.as_ref().map_or(0, |outbox| outbox.bytes());
            !entry.draining && entry.in_flight < limits.requests_in_flight_max && queued_bytes <= limits.outbox_bytes_max / 2
        }
        Phase::Syncing | Phase::Closing | Phase::Closed => false,
    }
}

impl IoWorker {
    /// Reads until the socket is empty, the connection must pause, or its budget for this iteration is spent.
    pub(super) fn read(&mut self, index: u32) {
        let mut budget = self.shared.limits.read_bytes_per_turn_max;
        loop {
            let Some(entry) = self.slab.get(index) else { return };
            let discards = entry.phase == Phase::Closing;
            if !discards {
                if !may_read(entry, &self.shared.limits) {
                    // A peer that closed before its initial sync, or reset the connection, expects no response. A peer that only stopped
                    // sending gets its responses, and the end of its stream is read after its requests.
                    let is_lost = entry.peer_closed && (entry.phase == Phase::Syncing || is_reset(entry));
                    if is_lost {
                        self.drop_socket(index, None);
                    } else if entry.phase == Phase::Live {
                        self.metrics.reading_paused.increment(1);
                    }
                    return;
                }
                if entry.parser.has_stash() {
                    let mut stash = entry.parser.take_stash();
                    self.feed(index, &mut stash);
                    continue;
                }
            }
            if !entry.unread {
                return;
            }
            if budget == 0 {
                return self.ready.push(index);
            }
            let mut scratch = std::mem::take(&mut self.scratch);
            let received = receive(entry, &mut scratch);
            match received {
                Ok(bytes @ 1..) => {
                    budget = budget.saturating_sub(bytes);
                    self.tally.bytes_in += bytes as u64;
                    if entry.phase == Phase::Live {
                        entry.mark_active(self.now);
                    }
                    // A short read empties a plain socket (epoll(7)), but the end of the stream still has to be read.
                    entry.unread = bytes == scratch.len() || entry.peer_closed || is_tls(entry);
                    if !discards {
                        self.feed(index, &mut scratch[..bytes]);
                    }
                }
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => entry.unread = false,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Ok(_) | Err(_) => self.drop_socket(index, None),
            }
            self.scratch = scratch;
        }
    }

    /// Handles the complete messages in `bytes`. If reading must pause, the rest is stashed.
    fn feed(&mut self, index: u32, bytes: &mut [u8]) {
        let limits = self.parser_limits(index);
        let mut parser = std::mem::take(&mut self.slab.at(index).parser);
        let mut rest = bytes;
        loop {
            match parser.step(&mut rest, &limits, self.now) {
                Ok(Some(item)) => self.handle_item(index, item),
                Ok(None) => break,
                Err(violation) => return self.close_with(index, violation.close_code().number(), &violation.to_string()),
            }
            let entry = self.slab.at(index);
            if entry.phase >= Phase::Closing {
                return;
            }
            if !may_read(entry, &self.shared.limits) {
                parser.stash(rest);
                break;
            }
        }
        if !self.may_buffer(index, parser.message_bytes()) {
            return self.close(index, CloseCode::Busy);
        }
        let unfinished_since = parser.since();
        self.slab.at(index).parser = parser;
        if let Some(since) = unfinished_since {
            self.schedule_check(index, since.after_ms(self.shared.limits.message_ms));
        }
    }

    fn handle_item(&mut self, index: u32, item: Item<'_>) {
        match item {
            Item::Message { text, bytes } => self.handle_message(index, text, bytes),
            Item::Ping(body) => {
                let mut frame = Vec::with_capacity(2 + body.len());
                write_frame(&mut frame, Opcode::Pong, body);
                self.send_frame(index, frame.into());
            }
            Item::Pong => {}
            Item::Close(code) => {
                let mut frame = Vec::new();
                match code {
                    Some(code) => write_close(&mut frame, code, ""),
                    None => write_frame(&mut frame, Opcode::Close, &[]),
                }
                self.close_with_frame(index, frame.into(), true, code);
            }
        }
    }

    /// Resumes reading, and restarts the timeouts that were suspended during the pause.
    pub(super) fn resume_reading(&mut self, index: u32) {
        let now = self.now;
        let entry = self.slab.at(index);
        entry.mark_active(now);
        entry.parser.restart_clock(now);
        if entry.unread || entry.parser.has_stash() {
            self.ready.push(index);
        }
    }
}

fn receive(entry: &mut Entry, into: &mut [u8]) -> io::Result<usize> {
    let Some(mut socket) = entry.socket.as_ref() else { return Ok(0) };
    match entry.tls.as_mut() {
        Some(tls) => tls.read(socket, into),
        None => socket.read(into),
    }
}

fn is_tls(entry: &Entry) -> bool {
    entry.tls.is_some()
}

/// Returns whether the peer has reset the connection, as opposed to only closing its write half.
fn is_reset(entry: &Entry) -> bool {
    entry.socket.as_ref().is_none_or(|socket| !matches!(socket.take_error(), Ok(None)))
}
