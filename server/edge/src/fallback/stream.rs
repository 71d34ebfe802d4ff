//! One stream: the buffers between a client's HTTP requests and an I/O worker, and the task that moves their contents.
//!
//! The task stops reading from the worker while the output is full, so the worker treats a slow client as it does on a WebSocket.

use std::io::ErrorKind;
use std::time::Duration;

use schema::peer::{FallbackRequest, FallbackResponse};
use tokio::io::AsyncWriteExt;
use tokio::net::UnixStream;
use tokio::net::unix::{ReadHalf, WriteHalf};
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until, timeout, timeout_at};

use super::events::{KEEP_ALIVE, lines_to_frames, take_events};

/// The size of one piece of output, and the level at which either buffer counts as full.
pub(super) const PIECE_BYTES: usize = 64 * 1024;
/// Shorter than proxies' usual response timeouts, and than `Mesh::WAITING_TIMEOUT`.
const SILENCE_MAX: Duration = Duration::from_secs(20);
/// A client that takes no piece for this long has gone. An idle one takes an empty piece after each `SILENCE_MAX`.
const UNREAD_MAX: Duration = Duration::from_secs(30);

pub(crate) struct Stream {
    state: watch::Sender<State>,
    is_polled: bool,
}

struct State {
    /// Lines for the worker.
    input: Vec<u8>,
    next_send: u64,
    /// Events for the client.
    output: String,
    next_poll: u64,
    /// The response to the poll before `next_poll`, which the client may not have received.
    last_piece: String,
    /// Counts the waiting polls so far. A new one ends the previous one.
    waits: u64,
    read_at: Instant,
    /// No more output will be added.
    has_ended: bool,
    /// The client has closed the stream.
    is_closed: bool,
}

impl State {
    fn send(&mut self, seq: u64, lines: &[u8]) -> FallbackResponse {
        if seq > self.next_send {
            return FallbackResponse::OutOfSequence {};
        }
        if seq == self.next_send {
            if self.input.len() >= PIECE_BYTES {
                return FallbackResponse::Busy {};
            }
            self.input.extend_from_slice(lines);
            self.next_send += 1;
        }
        FallbackResponse::Done {}
    }

    fn poll(&mut self, seq: u64) -> FallbackResponse {
        if seq == self.next_poll {
            let Some(piece) = self.take_piece() else { return FallbackResponse::Gone {} };
            self.last_piece = piece;
            self.next_poll += 1;
        } else if self.next_poll.checked_sub(1) != Some(seq) {
            return FallbackResponse::OutOfSequence {};
        }
        FallbackResponse::Piece { text: self.last_piece.clone() }
    }

    fn is_readable(&self) -> bool {
        !self.output.is_empty() || self.has_ended
    }

    /// Returns `None` after the last piece.
    fn take_piece(&mut self) -> Option<String> {
        if self.output.is_empty() && self.has_ended {
            return None;
        }
        self.read_at = Instant::now();
        let rest = self.output.split_off(self.output.floor_char_boundary(PIECE_BYTES));
        Some(std::mem::replace(&mut self.output, rest))
    }
}

impl Stream {
    pub fn new(is_polled: bool) -> Self {
        let state = State {
            input: Vec::new(),
            next_send: 0,
            output: String::new(),
            next_poll: 0,
            last_piece: String::new(),
            waits: 0,
            read_at: Instant::now(),
            has_ended: false,
            is_closed: false,
        };
        Self { state: watch::Sender::new(state), is_polled }
    }

    pub async fn handle(&self, request: FallbackRequest) -> FallbackResponse {
        if self.state.borrow().is_closed {
            return FallbackResponse::Gone {};
        }
        match request {
            FallbackRequest::Send { seq, lines } => self.update(|state| state.send(seq, &lines)),
            FallbackRequest::Wait { .. } | FallbackRequest::Poll { .. } if !self.is_polled => FallbackResponse::OutOfSequence {},
            FallbackRequest::Wait { seq } => {
                let wait = self.update(|state| {
                    state.waits += 1;
                    state.waits
                });
                // Counted from the last piece, so that a poll that is repeated after a failure still ends before `UNREAD_MAX`.
                let deadline = self.state.borrow().read_at + SILENCE_MAX;
                let is_over = self.until(|state| state.is_readable() || state.next_poll != seq || state.waits != wait);
                let _ = timeout_at(deadline, is_over).await;
                FallbackResponse::Done {}
            }
            FallbackRequest::Poll { seq } => self.update(|state| state.poll(seq)),
            FallbackRequest::Close {} => {
                self.close();
                FallbackResponse::Done {}
            }
        }
    }

    /// Returns the next chunk of a streaming response, or `None` at its end.
    pub(crate) async fn next_chunk(&self) -> Option<String> {
        let _ = timeout(SILENCE_MAX, self.until(State::is_readable)).await;
        self.update(State::take_piece).map(|piece| if piece.is_empty() { KEEP_ALIVE.to_owned() } else { piece })
    }

    /// The worker still gets the input that was accepted.
    pub fn close(&self) {
        self.update(|state| state.is_closed = true);
    }

    /// Runs until the stream is over. After the worker has closed it, the client has `linger` to fetch the rest. `socket` stays open
    /// meanwhile, so that the worker's limits still count the connection and a drain waits for it.
    pub async fn run(&self, mut socket: UnixStream, linger: Duration) {
        let (reader, writer) = socket.split();
        let deliver = async {
            self.read_output(reader).await;
            self.update(|state| state.has_ended = true);
            let _ = timeout(linger, self.until(|state| state.is_closed)).await;
        };
        tokio::select! {
            () = deliver => {}
            () = self.write_input(writer) => {}
            () = self.until_unread() => self.update(|state| state.has_ended = true),
        }
    }

    async fn read_output(&self, reader: ReadHalf<'_>) {
        let mut frames = Vec::new();
        loop {
            self.until(|state| state.output.len() < PIECE_BYTES || state.is_closed).await;
            if reader.readable().await.is_err() {
                return;
            }
            frames.reserve(PIECE_BYTES);
            match reader.try_read_buf(&mut frames) {
                Ok(1..) => {
                    let events = take_events(&mut frames);
                    self.update(|state| {
                        if !state.is_closed {
                            state.output.push_str(&events);
                        }
                    });
                }
                Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                Ok(_) | Err(_) => return,
            }
            if frames.is_empty() {
                // An idle stream keeps no buffer.
                frames = Vec::new();
            }
        }
    }

    /// Never returns. Write errors mean that the worker has closed its end, which `read_output` reports.
    async fn write_input(&self, mut writer: WriteHalf<'_>) {
        loop {
            self.until(|state| !state.input.is_empty() || state.is_closed).await;
            let lines = self.update(|state| std::mem::take(&mut state.input));
            if lines.is_empty() {
                break;
            }
            // In pieces, because the frames of short lines are up to six times their size.
            let mut rest = lines.as_slice();
            while !rest.is_empty() {
                let newline = rest.iter().skip(PIECE_BYTES).position(|byte| *byte == b'\n');
                let (piece, after) = rest.split_at(newline.map_or(rest.len(), |at| PIECE_BYTES + at + 1));
                if writer.write_all(&lines_to_frames(piece)).await.is_err() {
                    break;
                }
                rest = after;
            }
        }
        drop(writer.shutdown().await);
        std::future::pending().await
    }

    async fn until_unread(&self) {
        loop {
            let deadline = self.state.borrow().read_at + UNREAD_MAX;
            if deadline <= Instant::now() {
                return;
            }
            sleep_until(deadline).await;
        }
    }

    async fn until(&self, condition: impl FnMut(&State) -> bool) {
        drop(self.state.subscribe().wait_for(condition).await);
    }

    fn update<T>(&self, change: impl FnOnce(&mut State) -> T) -> T {
        let mut result = None;
        self.state.send_modify(|state| result = Some(change(state)));
        result.expect("`send_modify` calls its argument")
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::AsyncReadExt;

    use super::*;

    #[tokio::test]
    async fn the_worker_gets_each_line_of_a_large_body_before_the_end() {
        let (mut socket, mut worker) = UnixStream::pair().unwrap();
        let stream = Stream::new(false);
        let lines: Vec<u8> = (0..50_000).flat_map(|number| format!("{number}\n").into_bytes()).collect();
        assert_eq!(stream.handle(FallbackRequest::Send { seq: 0, lines: lines.clone().into() }).await, FallbackResponse::Done {});
        stream.close();
        let (_, writer) = socket.split();
        let mut frames = Vec::new();
        tokio::select! {
            () = stream.write_input(writer) => unreachable!("it never returns"),
            read = worker.read_to_end(&mut frames) => assert!(read.is_ok()),
        }
        assert!(frames == lines_to_frames(&lines));
    }

    #[tokio::test(start_paused = true)]
    async fn a_poll_that_is_repeated_late_ends_before_the_stream_counts_as_unread() {
        let stream = Stream::new(true);
        let started = Instant::now();
        assert!(timeout(SILENCE_MAX * 3 / 4, stream.handle(FallbackRequest::Wait { seq: 0 })).await.is_err());
        assert_eq!(stream.handle(FallbackRequest::Wait { seq: 0 }).await, FallbackResponse::Done {});
        assert!(started.elapsed() < UNREAD_MAX);
    }

    #[tokio::test(start_paused = true)]
    async fn an_idle_stream_lasts_only_while_its_client_reads() {
        let (socket, _worker) = UnixStream::pair().unwrap();
        let stream = Stream::new(false);
        let client = async {
            for _ in 0..5 {
                assert_eq!(stream.next_chunk().await.as_deref(), Some(KEEP_ALIVE));
            }
        };
        tokio::join!(stream.run(socket, Duration::ZERO), client);
        assert_eq!(stream.next_chunk().await, None);
    }

    #[tokio::test(start_paused = true)]
    async fn a_newer_poll_ends_the_waiting_one_and_silence_ends_the_newest() {
        let stream = Stream::new(true);
        let started = Instant::now();
        let wait = async || {
            assert_eq!(stream.handle(FallbackRequest::Wait { seq: 0 }).await, FallbackResponse::Done {});
            started.elapsed().as_secs()
        };
        assert_eq!(tokio::join!(wait(), wait()), (0, SILENCE_MAX.as_secs()));
        assert_eq!(stream.handle(FallbackRequest::Poll { seq: 0 }).await, FallbackResponse::Piece { text: String::new() });
    }
}
