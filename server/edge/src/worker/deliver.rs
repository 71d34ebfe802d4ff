//! Writes to sockets. An iteration's output is collected as (connection, batch) pairs and written together per connection. Bytes that the
//! kernel does not accept wait in the connection's outbox.

use std::collections::VecDeque;
use std::io::{self, IoSlice, Write};

use bytes::Bytes;
use schema::error::ErrorEvent;
use schema::server::Behind;
use schema::{CloseCode, ErrorCode, ServerEvent};
use socket2::SockRef;

use super::IoWorker;
use super::batch::{FrameBatch, Kind, PageEnd};
use super::messages::encode_frame;
use super::read::may_read;
use crate::frame::write_close;
use crate::outbox::{Chunk, Class, Effects, Outbox, Overflow};
use crate::slab::{Entry, Phase};

/// Maximum buffers per vectored write.
const SLICES_MAX: usize = 32;

impl IoWorker {
    /// Queues a frame that the worker itself produced for one connection.
    pub(super) fn send_frame(&mut self, index: u32, frame: Bytes) {
        self.delivery.send(index, FrameBatch::frame(frame, Kind::Chunk(Class::Direct)));
    }
    pub(super) fn send_close_frame(&mut self, index: u32, frame: Bytes, keep_queued: bool) {
        self.delivery.send(index, FrameBatch::frame(frame, Kind::Close { keep_queued }));
    }

    /// Writes the collected output, preserving each connection's order.
    pub(super) fn flush_writes(&mut self) {
        while !self.delivery.pairs.is_empty() {
            let mut delivery = std::mem::take(&mut self.delivery);
            if delivery.runs > 1 {
                delivery.pairs.sort_by_key(|(index, _)| *index);
            }
            for pairs in delivery.pairs.chunk_by(|a, b| a.0 == b.0) {
                for part in pairs.chunks(SLICES_MAX) {
                    let batches = part.iter().map(|(_, batch)| &*delivery.batches[*batch as usize]);
                    // An overflow has queued a close frame, which nothing may follow.
                    if self.deliver(pairs[0].0, batches).is_err() {
                        break;
                    }
                }
            }
            delivery.batches.iter().for_each(|batch| batch.count_deliveries(&mut self.written));
            if self.delivery.pairs.is_empty() {
                delivery.clear();
                self.delivery = delivery;
            }
        }
        self.delivery.clear();
    }

    /// Writes the batches directly to the socket in one call, unless earlier output is still queued.
    fn deliver<'a>(&mut self, index: u32, batches: impl Iterator<Item = &'a FrameBatch> + Clone) -> Result<(), Overflow> {
        if self.slab.get(index).is_some_and(|entry| entry.outbox.is_none()) && self.try_hold(index, batches.clone()) {
            return Ok(());
        }
        self.release_held(index);
        let Some(entry) = self.slab.get(index) else { return Ok(()) };
        batches.clone().for_each(|batch| batch.recipients.set(batch.recipients.get() + 1));
        if entry.outbox.is_some() || batches.clone().any(|batch| matches!(batch.kind, Kind::Pull(_))) {
            return self.queue(index, batches);
        }
        let mut slices = [IoSlice::new(&[]); SLICES_MAX];
        let mut filled = 0;
        let mut bytes = 0;
        let mut is_last = false;
        for (slice, batch) in slices.iter_mut().zip(batches.clone()) {
            *slice = IoSlice::new(batch.bytes(entry.format, entry.level));
            filled += 1;
            bytes += slice.len();
            self.tally.frames_out += u64::from(batch.frames(entry.level));
            is_last = matches!(batch.kind, Kind::Close { .. });
        }
        self.tally.writes += 1;
        let written = match transmit(entry, &slices[..filled]) {
            Ok(written) => written,
            Err(error) if is_transient(&error) => 0,
            Err(_) => {
                self.drop_socket(index, None);
                return Ok(());
            }
        };
        self.tally.bytes_out += written as u64;
        if written == bytes && is_tls_flushed(entry) {
            if is_last {
                self.shutdown_write(index);
            }
            return Ok(());
        }
        self.queue_unwritten(index, batches, written)
    }

    /// Queues what remains of `batches` after the kernel accepted `written` bytes.
    fn queue_unwritten<'a>(
        &mut self,
        index: u32,
        batches: impl Iterator<Item = &'a FrameBatch> + Clone,
        written: usize,
    ) -> Result<(), Overflow> {
        let entry = self.slab.at(index);
        let mut partial = None;
        let mut skip = written;
        let mut rest = batches;
        while skip > 0
            && let Some(batch) = rest.next()
        {
            let chunk = batch.chunk(entry.format, entry.level);
            match skip.checked_sub(chunk.bytes.len()) {
                Some(left) => skip = left,
                None => partial = Some((chunk, std::mem::take(&mut skip))),
            }
        }
        self.open_outbox(index, partial);
        let queued = self.queue(index, rest);
        self.continue_tls_write(index);
        queued
    }

    /// Gives a connection whose write was incomplete an outbox, with the chunk of which only some bytes were written.
    pub(super) fn open_outbox(&mut self, index: u32, partial: Option<(Chunk, usize)>) {
        let mut outbox = Box::new(Outbox::new(self.now, false));
        if let Some((chunk, written)) = partial {
            outbox.push_partial(chunk, written);
        }
        self.slab.at(index).outbox = Some(outbox);
        self.update_outbox_tally(index, (0, 0));
        self.schedule_check(index, self.now.after_ms(self.shared.limits.slow_ms));
    }

    pub(super) fn continue_tls_write(&mut self, index: u32) {
        if tls_has_room(self.slab.at(index)) {
            self.write_outbox(index);
        }
    }

    /// Pushes the batches to the outbox, which applies its limits. An overflow closes the connection.
    fn queue<'a>(&mut self, index: u32, batches: impl Iterator<Item = &'a FrameBatch>) -> Result<(), Overflow> {
        let now = self.now;
        let entry = self.slab.at(index);
        // Held output waits for the initial sync, or a close frame in its place, and not for the kernel.
        let was_blocked = entry.outbox.as_ref().is_some_and(|outbox| outbox.has_bytes() && !outbox.held) || !is_tls_flushed(entry);
        let before = outbox_size(entry);
        entry.outbox.get_or_insert_with(|| Box::new(Outbox::new(now, false)));
        let mut queued = Ok(());
        for batch in batches {
            queued = self.queue_one(index, batch);
            if queued.is_err() {
                self.drop_slow(index);
                break;
            }
            if matches!(batch.kind, Kind::Close { .. }) {
                break;
            }
        }
        self.update_outbox_tally(index, before);
        let entry = self.slab.at(index);
        if !was_blocked && let Some(outbox) = &mut entry.outbox {
            outbox.since = now;
            self.write_outbox(index);
        }
        queued
    }

    fn queue_one(&mut self, index: u32, batch: &FrameBatch) -> Result<(), Overflow> {
        let limits = self.outbox_limits();
        let entry = self.slab.at(index);
        let (format, level, Some(outbox)) = (entry.format, entry.level, entry.outbox.as_mut()) else { return Ok(()) };
        let mut effects = Effects::default();
        match batch.kind {
            Kind::Chunk(_) => outbox.push(batch.chunk(format, level), &limits, &mut effects)?,
            Kind::InitialSync => {
                let rooms = &self.rooms;
                outbox.push_initial_sync(batch.chunk(format, level), |number| batch.synced_head(rooms.id(number)));
            }
            Kind::Page { id, end } => {
                if !outbox.try_push_page(batch.chunk(format, level), &limits, &mut effects) {
                    let busy = Chunk { bytes: encode_frame(format, &outbox_full(id)).into(), frames: 1, class: Class::Direct };
                    outbox.push(busy, &limits, &mut effects)?;
                } else if let Some(PageEnd { room, to, head }) = end {
                    outbox.page(room, to, head, &mut effects);
                }
            }
            Kind::Pull(pull) => outbox.pull(pull, &mut effects),
            Kind::Close { keep_queued } => {
                outbox.prepare_close(keep_queued);
                outbox.push_last(batch.chunk(format, level));
            }
        }
        self.tally.frames_out += u64::from(batch.frames(level));
        let mut behind = VecDeque::from(std::mem::take(&mut effects.behind));
        while let Some((room, head)) = behind.pop_front() {
            self.tally.behind += 1;
            let notice = ServerEvent::Behind(Behind { room: self.rooms.at(room).id, head });
            let chunk = Chunk { bytes: encode_frame(format, &notice).into(), frames: 1, class: Class::Direct };
            outbox.push_notice(chunk, &limits, &mut effects)?;
            behind.extend(effects.behind.drain(..));
        }
        self.tally.ephemerals_dropped += u64::from(effects.ephemerals_dropped);
        Ok(())
    }

    /// Closes a connection whose outbox cannot even hold responses. Only the rest of a partial chunk and a close frame are sent.
    fn drop_slow(&mut self, index: u32) {
        self.start_closing(index, Some(CloseCode::Slow.number()));
        let mut frame = Vec::new();
        write_close(&mut frame, CloseCode::Slow.number(), CloseCode::Slow.sentence());
        if let Some(outbox) = &mut self.slab.at(index).outbox {
            outbox.prepare_close(false);
            outbox.push_last(Chunk { bytes: frame.into(), frames: 1, class: Class::Direct });
        }
    }

    /// Writes until the outbox is empty or the kernel accepts no more.
    pub(super) fn write_outbox(&mut self, index: u32) {
        let now = self.now;
        let Some(entry) = self.slab.get(index).filter(|entry| entry.outbox.as_ref().is_some_and(|outbox| !outbox.held)) else { return };
        let before = outbox_size(entry);
        let could_read = may_read(entry, &self.shared.limits);
        let outcome = loop {
            let Some(mut outbox) = entry.outbox.take() else { return };
            let mut slices = [IoSlice::new(&[]); SLICES_MAX];
            let filled = outbox.slices(&mut slices);
            let offered: usize = slices[..filled].iter().map(|slice| slice.len()).sum();
            let written = transmit(entry, &slices[..filled]);
            let taken = *written.as_ref().unwrap_or(&0);
            outbox.advance(taken, now);
            entry.outbox = Some(outbox);
            (self.tally.writes, self.tally.bytes_out) = (self.tally.writes + 1, self.tally.bytes_out + taken as u64);
            match written {
                Ok(taken) if taken > 0 && (taken == offered || tls_has_room(entry)) => {}
                Ok(_) => break Ok(()),
                Err(error) if is_transient(&error) => break Ok(()),
                Err(error) => break Err(error),
            }
        };
        self.update_outbox_tally(index, before);
        if outcome.is_err() {
            return self.drop_socket(index, None);
        }
        let entry = self.slab.at(index);
        let is_empty = is_tls_flushed(entry) && entry.outbox.as_ref().is_some_and(|outbox| !outbox.has_bytes());
        if is_empty && entry.outbox.as_ref().is_some_and(|outbox| outbox.is_idle()) {
            entry.outbox = None;
        }
        match entry.phase {
            Phase::Closing if is_empty => self.shutdown_write(index),
            _ if !could_read && may_read(entry, &self.shared.limits) => self.resume_reading(index),
            _ if !is_empty => self.schedule_check(index, now.after_ms(self.shared.limits.slow_ms)),
            _ => {}
        }
    }

    pub(super) fn update_outbox_tally(&mut self, index: u32, before: (usize, usize)) {
        let after = outbox_size(self.slab.at(index));
        self.tally.outbox_bytes = (self.tally.outbox_bytes + after.0).saturating_sub(before.0);
        self.tally.outbox_frames = (self.tally.outbox_frames + after.1).saturating_sub(before.1);
    }
}

/// The error for a request whose response does not fit. It needs no retry delay, because the client reads it after the queued responses.
pub(super) fn outbox_full(id: u32) -> ServerEvent {
    let message = "earlier responses fill this connection's send buffer; repeat the request".to_owned();
    ServerEvent::Error(ErrorEvent { message, ..ErrorEvent::new(id, ErrorCode::Busy) })
}

/// Returns the outbox's bytes and frames.
pub(super) fn outbox_size(entry: &Entry) -> (usize, usize) {
    entry.outbox.as_ref().map_or((0, 0), |outbox| (outbox.bytes(), outbox.frames()))
}

pub(super) fn transmit(entry: &mut Entry, slices: &[IoSlice<'_>]) -> io::Result<usize> {
    let Some(mut socket) = entry.socket.as_ref() else { return Ok(0) };
    if let Some(tls) = entry.tls.as_mut() {
        return tls.write(socket, slices);
    }
    match slices {
        [] => Ok(0),
        [one] => socket.write(one),
        // `sendmsg` skips the file layer that `writev` goes through.
        many => SockRef::from(socket).send_vectored(many),
    }
}

/// Returns whether the TLS buffer is empty again. After a short write caused by that buffer, no poll event reports this.
fn tls_has_room(entry: &Entry) -> bool {
    entry.tls.as_ref().is_some_and(|tls| tls.is_flushed())
}

/// Returns whether no output is buffered in the TLS session.
pub(super) fn is_tls_flushed(entry: &Entry) -> bool {
    entry.tls.as_ref().is_none_or(|tls| tls.is_flushed())
}

pub(super) fn is_transient(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::WouldBlock | io::ErrorKind::Interrupted)
}
