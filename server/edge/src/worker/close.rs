//! Closes connections: sends a close frame after the queued output, shuts down the write half, then discards input for a while.
//!
//! Dropping a socket with unread bytes would make the kernel reset it, and the peer might never see the close reason.

use std::net::Shutdown;

use schema::CloseCode;

use super::deliver::outbox_size;
use super::{IoWorker, SCRATCH_BYTES};
use crate::WorkerEvent;
use crate::addresses::SocketKind;
use crate::frame::write_close;
use crate::leases::Scope;
use crate::slab::Phase;
use crate::workers::WorkerMode;

impl IoWorker {
    pub(super) fn close(&mut self, index: u32, code: CloseCode) {
        self.close_with(index, code.number(), code.sentence());
    }

    /// Closes the connections with the largest outboxes until `bytes` are freed. Their clients get the missed events when they resume.
    pub(super) fn close_slowest(&mut self, bytes: u64) {
        let mut slow: Vec<(usize, u32)> = (0..self.slab.index_count())
            .filter_map(|index| {
                let entry = self.slab.get(index).filter(|entry| entry.phase == Phase::Live)?;
                let (bytes, _) = outbox_size(entry);
                (bytes > 0).then_some((bytes, index))
            })
            .collect();
        slow.sort_unstable_by(|a, b| b.cmp(a));
        let mut remaining = bytes;
        for (bytes, index) in slow {
            if remaining == 0 {
                return;
            }
            remaining = remaining.saturating_sub(bytes as u64);
            self.close(index, CloseCode::Slow);
        }
    }

    pub(super) fn close_with(&mut self, index: u32, code: u16, reason: &str) {
        let mut frame = Vec::new();
        write_close(&mut frame, code, reason);
        self.close_with_frame(index, frame.into(), code != CloseCode::Slow.number(), Some(code));
    }

    pub(super) fn close_with_frame(&mut self, index: u32, frame: bytes::Bytes, keep_queued: bool, code: Option<u16>) {
        if self.slab.get(index).is_some_and(|entry| entry.phase < Phase::Closing) {
            self.start_closing(index, code);
            self.send_close_frame(index, frame, keep_queued);
        }
    }

    /// Stops all input and output on the connection. Only a close frame may follow.
    pub(super) fn start_closing(&mut self, index: u32, code: Option<u16>) {
        if self.slab.at(index).phase >= Phase::Closing {
            return;
        }
        self.on_closed(index, code);
        let now = self.now;
        let entry = self.slab.at(index);
        (entry.phase, entry.last_activity, entry.in_flight) = (Phase::Closing, now, 0);
        entry.parser = Default::default();
        self.leaving.push(index);
        self.schedule_check(index, now.after_ms(self.shared.limits.linger_ms));
    }

    /// Shuts down the write half once all output is written, then waits for the peer to do the same.
    pub(super) fn shutdown_write(&mut self, index: u32) {
        let entry = self.slab.at(index);
        let Some(socket) = entry.socket.as_ref() else { return };
        if let Some(tls) = entry.tls.as_mut() {
            // `close_notify` is best effort, so the worker does not wait if it does not fit.
            drop(tls.send_close_notify(socket));
        }
        if socket.shutdown(Shutdown::Write).is_err() {
            return self.drop_socket(index, None);
        }
        entry.unread = true;
        self.ready.push(index);
    }

    /// Closes the socket immediately.
    pub(super) fn drop_socket(&mut self, index: u32, code: Option<u16>) {
        let Some(phase) = self.slab.get(index).map(|entry| entry.phase) else { return };
        if phase < Phase::Closing {
            self.on_closed(index, code);
        }
        self.held.take(index);
        let entry = self.slab.at(index);
        let (bytes, frames) = outbox_size(entry);
        (entry.phase, entry.socket, entry.outbox) = (Phase::Closed, None, None);
        entry.parser = Default::default();
        self.tally.outbox_bytes = self.tally.outbox_bytes.saturating_sub(bytes);
        self.tally.outbox_frames = self.tally.outbox_frames.saturating_sub(frames);
        self.leaving.push(index);
    }

    fn on_closed(&mut self, index: u32, code: Option<u16>) {
        tracing::debug!(connection = %self.id(index), code, "connection closed");
        self.metrics.closed(code);
        self.unregister(index);
    }

    /// Releases the connection's per-address or per-user count, and notifies the actors.
    fn unregister(&mut self, index: u32) {
        let connection = self.id(index);
        let phase = self.slab.at(index).phase;
        let user = self.slab.client(index).map(|client| client.user).unwrap_or_default();
        if self.shared.mode == WorkerMode::Echo {
            return;
        }
        if phase == Phase::Live {
            self.shared.live_connections.fetch_sub(1, std::sync::atomic::Ordering::Relaxed);
        }
        let anonymous = self.slab.client(index).filter(|client| client.is_anonymous).map(|client| client.address);
        anonymous.into_iter().for_each(|address| self.shared.addresses.release(address, SocketKind::Anonymous));
        match phase {
            Phase::Live if anonymous.is_some() => self.emit(WorkerEvent::Closed { connection, user: None }),
            Phase::AwaitingHello => self.release_unauthenticated(index),
            Phase::Syncing => {
                self.release_unauthenticated(index);
                self.emit(WorkerEvent::Closed { connection, user: None });
            }
            Phase::Live => {
                self.shared.users.remove_connection(user, connection, self.now_ms);
                self.emit(WorkerEvent::Closed { connection, user: Some(user) });
            }
            Phase::Closing | Phase::Closed => {}
        }
    }

    /// Releases the permits of an unauthenticated connection, once it authenticates or closes.
    pub(super) fn release_unauthenticated(&mut self, index: u32) {
        self.release_hello_permit(index);
        self.recent_rooms.remove(&index);
        if let Some(client) = self.slab.client(index) {
            self.shared.addresses.release(client.address, SocketKind::Unknown);
        }
    }

    /// Removes closing connections from their rooms and frees the entries of closed ones. Does nothing during a partial room fan-out.
    pub(super) fn reap(&mut self) {
        if self.leaving.is_empty() || self.background.is_some() || self.work_queue.front().is_some_and(|work| work.is_in_progress()) {
            return;
        }
        for index in std::mem::take(&mut self.leaving) {
            while let Some(subscription) = self.slab.at(index).subscriptions.as_slice().last().copied() {
                self.leave(index, subscription.room);
            }
            self.attention.remove_connection(index);
            self.leases.remove(index, Scope::Login);
            if self.slab.at(index).phase == Phase::Closed
                && let Some(client) = self.slab.free(index)
            {
                self.shared.addresses.release(client.address, SocketKind::WebSocket);
                self.shared.connections.fetch_sub(1, std::sync::atomic::Ordering::Relaxed);
            }
        }
    }

    /// Drops every connection, whatever state a panic left it in.
    pub(super) fn drop_all(&mut self) {
        self.work_queue.clear();
        self.background = None;
        self.deferred = Default::default();
        self.ready.clear();
        self.delivery = Default::default();
        self.held = Default::default();
        self.scratch = vec![0; SCRATCH_BYTES];
        for index in 0..self.slab.index_count() {
            self.drop_socket(index, None);
        }
        self.leaving = (0..self.slab.index_count()).collect();
        self.reap();
        self.report_viewers();
        self.flush_events();
        (self.tally.outbox_bytes, self.tally.outbox_frames) = (0, 0);
        self.publish_metrics();
    }
}
