//! Pure. Assembles WebSocket messages from a client's bytes (RFC 6455, 5.4), however they are split.
//!
//! A message that is complete in the read buffer is unmasked and returned in place. Only incomplete input is buffered, in a box, so an idle
//! parser costs one pointer. Each byte is examined once, so a message sent byte by byte takes linear time.

use fastwebsockets::unmask;

use super::frame::{HEAD_BYTES_MAX, Head, Opcode, Violation, read_close, read_head};
use super::heartbeat::Tick;

#[derive(Clone, Copy, Debug)]
pub struct ParserLimits {
    pub message_bytes_max: usize,
    pub fragments_max: u32,
}

#[derive(Debug, PartialEq, Eq)]
pub enum Item<'a> {
    Message {
        text: bool,
        bytes: &'a [u8],
    },
    Ping(&'a [u8]),
    Pong,
    /// Any input after it is ignored.
    Close(Option<u16>),
}

#[derive(Debug, Default)]
pub struct Parser {
    partial: Option<Box<Partial>>,
}

/// The state of incomplete input.
#[derive(Debug, Default)]
struct Partial {
    /// The first bytes of a frame header.
    head: [u8; HEAD_BYTES_MAX],
    head_bytes: u8,
    /// The frame whose payload is incomplete, and the number of payload bytes consumed.
    frame: Option<(Head, usize)>,
    control: Vec<u8>,
    /// Whether the data message in progress is text. The next fields are its unmasked bytes, frame count and validated UTF-8 length.
    text: Option<bool>,
    message: Vec<u8>,
    fragments: u32,
    valid: usize,
    /// `message` has been returned to the caller.
    is_consumed: bool,
    since: Option<Tick>,
    /// Bytes that were read but must not be parsed yet.
    stash: Vec<u8>,
}

impl Parser {
    /// Returns the next message or control frame and advances `input`. `None` means that the rest is buffered and more input is needed. The
    /// parser is unusable after a violation.
    pub fn step<'a, 'b: 'a>(
        &'a mut self,
        input: &mut &'b mut [u8],
        limits: &ParserLimits,
        now: Tick,
    ) -> Result<Option<Item<'a>>, Violation> {
        self.clear_consumed();
        loop {
            let (head, taken, is_new) = match self.partial.as_mut().and_then(|partial| partial.frame.take()) {
                Some((head, taken)) => (head, taken, false),
                None => match self.next_head(input, now)? {
                    Some(head) => (self.admit(head, limits)?, 0, true),
                    None => return Ok(None),
                },
            };
            let wanted = head.payload_bytes as usize - taken;
            let piece = take(input, wanted);
            unmask(piece, rotate_mask(head.mask, taken));
            let is_complete = piece.len() == wanted;
            let in_place = is_complete && is_new;
            match head.opcode {
                control if control.is_control() && in_place => return control_item(control, piece).map(Some),
                control if control.is_control() => {
                    let partial = self.partial_since(now);
                    partial.control.extend_from_slice(piece);
                    if is_complete {
                        partial.since = partial.since.filter(|_| partial.text.is_some());
                        return control_item(control, &self.partial.get_or_insert_default().control).map(Some);
                    }
                }
                opcode if in_place && head.fin && opcode != Opcode::Continuation => {
                    let text = opcode == Opcode::Text;
                    if text && std::str::from_utf8(piece).is_err() {
                        return Err(Violation::BadText);
                    }
                    self.free_if_empty();
                    return Ok(Some(Item::Message { text, bytes: piece }));
                }
                opcode => {
                    let partial = self.partial_since(now);
                    if is_new {
                        partial.fragments += 1;
                        if opcode != Opcode::Continuation {
                            partial.text = Some(opcode == Opcode::Text);
                        }
                    }
                    partial.message.extend_from_slice(piece);
                    partial.check_text(is_complete && head.fin)?;
                    if is_complete && head.fin {
                        return Ok(Some(self.partial_since(now).finish()));
                    }
                }
            }
            if !is_complete {
                self.partial_since(now).frame = Some((head, taken + piece.len()));
                return Ok(None);
            }
        }
    }

    /// Returns when the oldest incomplete frame or message started.
    pub fn since(&self) -> Option<Tick> {
        self.partial.as_ref().and_then(|partial| partial.since)
    }
    /// Restarts the timeout of incomplete input after the worker has paused reading.
    pub(crate) fn restart_clock(&mut self, now: Tick) {
        if let Some(since) = self.partial.as_mut().and_then(|partial| partial.since.as_mut()) {
            *since = now;
        }
    }
    /// Buffers bytes without parsing them.
    pub(crate) fn stash(&mut self, rest: &[u8]) {
        // Reading pauses here, so the next step may be far off.
        self.clear_consumed();
        if !rest.is_empty() {
            self.partial.get_or_insert_default().stash.extend_from_slice(rest);
        }
    }
    pub(crate) fn take_stash(&mut self) -> Vec<u8> {
        let stash = self.partial.as_mut().map(|partial| std::mem::take(&mut partial.stash)).unwrap_or_default();
        self.free_if_empty();
        stash
    }
    pub(crate) fn has_stash(&self) -> bool {
        self.partial.as_ref().is_some_and(|partial| !partial.stash.is_empty())
    }
    /// Buffered bytes of the current data message.
    pub fn message_bytes(&self) -> usize {
        self.partial.as_ref().map_or(0, |partial| partial.message.len())
    }
    pub fn has_partial(&self) -> bool {
        self.partial.is_some()
    }

    fn partial_since(&mut self, now: Tick) -> &mut Partial {
        let partial = self.partial.get_or_insert_default();
        partial.since.get_or_insert(now);
        partial
    }

    fn next_head(&mut self, input: &mut &mut [u8], now: Tick) -> Result<Option<Head>, Violation> {
        let buffered = self.partial.as_ref().map_or(0, |partial| usize::from(partial.head_bytes));
        if buffered == 0 {
            if let Some((head, length)) = read_head(input)? {
                take(input, length);
                return Ok(Some(head));
            }
            if input.is_empty() {
                self.free_if_empty();
                return Ok(None);
            }
        }
        let partial = self.partial_since(now);
        let count = (HEAD_BYTES_MAX - buffered).min(input.len());
        partial.head[buffered..buffered + count].copy_from_slice(&input[..count]);
        let found = read_head(&partial.head[..buffered + count])?;
        let length = found.map_or(buffered + count, |(_, length)| length);
        take(input, length - buffered);
        partial.head_bytes = if found.is_some() { 0 } else { length as u8 };
        Ok(found.map(|(head, _)| head))
    }

    /// Checks that the frame is valid in the current state and within the limits.
    fn admit(&self, head: Head, limits: &ParserLimits) -> Result<Head, Violation> {
        if head.opcode.is_control() {
            return Ok(head);
        }
        let (in_progress, bytes, fragments) =
            self.partial.as_ref().map_or((false, 0, 0), |partial| (partial.text.is_some(), partial.message.len(), partial.fragments));
        match (head.opcode == Opcode::Continuation, in_progress) {
            (true, false) => Err(Violation::Protocol("continuation frame without a preceding data frame")),
            (false, true) => Err(Violation::Protocol("new data frame before the previous message finished")),
            _ if head.payload_bytes > (limits.message_bytes_max - bytes) as u64 => Err(Violation::TooBig),
            _ if fragments >= limits.fragments_max => Err(Violation::TooManyFragments),
            _ => Ok(head),
        }
    }

    fn clear_consumed(&mut self) {
        let Some(partial) = self.partial.as_mut() else { return };
        if partial.is_consumed {
            (partial.is_consumed, partial.valid, partial.message) = (false, 0, Vec::new());
        }
        if partial.frame.is_none_or(|(head, _)| !head.opcode.is_control()) {
            partial.control = Vec::new();
        }
        self.free_if_empty();
    }

    fn free_if_empty(&mut self) {
        if self.partial.as_ref().is_some_and(|partial| partial.is_empty()) {
            self.partial = None;
        }
    }
}

impl Partial {
    fn is_empty(&self) -> bool {
        self.head_bytes == 0 && self.frame.is_none() && self.text.is_none() && !self.is_consumed && self.stash.is_empty()
    }

    /// Rejects text at its first invalid byte, without waiting for the end of the message.
    fn check_text(&mut self, last: bool) -> Result<(), Violation> {
        if self.text != Some(true) {
            return Ok(());
        }
        match std::str::from_utf8(&self.message[self.valid..]) {
            Ok(_) => self.valid = self.message.len(),
            Err(error) if error.error_len().is_some() || last => return Err(Violation::BadText),
            Err(error) => self.valid += error.valid_up_to(),
        }
        Ok(())
    }

    fn finish(&mut self) -> Item<'_> {
        let text = self.text.take() == Some(true);
        (self.fragments, self.since, self.is_consumed) = (0, None, true);
        Item::Message { text, bytes: &self.message }
    }
}

fn control_item(opcode: Opcode, body: &[u8]) -> Result<Item<'_>, Violation> {
    Ok(match opcode {
        Opcode::Ping => Item::Ping(body),
        Opcode::Close => Item::Close(read_close(body)?),
        _ => Item::Pong,
    })
}

/// Splits up to `wanted` bytes off the front of `input`.
fn take<'b>(input: &mut &'b mut [u8], wanted: usize) -> &'b mut [u8] {
    let all = std::mem::take(input);
    let (piece, rest) = all.split_at_mut(wanted.min(all.len()));
    *input = rest;
    piece
}

/// Returns the mask that applies from `offset` in the payload.
fn rotate_mask(mut mask: [u8; 4], offset: usize) -> [u8; 4] {
    mask.rotate_left(offset & 3);
    mask
}
