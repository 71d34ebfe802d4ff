//! Pure. The state of an accepted connection: the handshake, the peer's flow-control window and the queue of outgoing responses.

use std::collections::VecDeque;

use super::codec::{BODY_BYTES_MAX, FrameError};
use super::frame::{Frame, Hello, Refusal, ResponseBody, VersionRange, Welcome};
use crate::NodeId;

/// What a received frame means to the link's handler.
#[derive(Debug, PartialEq, Eq)]
pub enum InboundEvent {
    Nothing,
    /// The handshake is complete.
    Arrived(Hello),
    /// A one-way message.
    Message {
        table: u64,
        body: bytes::Bytes,
    },
    /// A request.
    Request {
        id: u64,
        table: u64,
        timeout_ms: u32,
        body: bytes::Bytes,
    },
}

pub struct Inbound {
    local_node: NodeId,
    /// The peer, as authenticated by the transport.
    remote_node: NodeId,
    handshake_done: bool,
    window_bytes: u32,
    /// Body bytes that were received and are not yet consumed.
    held_bytes: usize,
    /// Body bytes that were consumed and are not yet returned to the peer as credit.
    credit_due_bytes: usize,
    queue: VecDeque<Frame>,
    response_bytes: usize,
    response_bytes_max: usize,
    closing: bool,
    /// The newest slot table version known to this node.
    pub table: u64,
}

impl Inbound {
    pub fn new(local_node: NodeId, remote_node: NodeId, window_bytes: u32, response_bytes_max: usize) -> Self {
        Self {
            local_node,
            remote_node,
            handshake_done: false,
            window_bytes,
            held_bytes: 0,
            credit_due_bytes: 0,
            queue: VecDeque::new(),
            response_bytes: 0,
            response_bytes_max,
            closing: false,
            table: 0,
        }
    }

    pub fn handle_frame(&mut self, frame: Frame) -> Result<InboundEvent, FrameError> {
        match frame {
            Frame::Hello(hello) if !self.handshake_done => Ok(self.handle_hello(hello)),
            Frame::Message { table, body } if self.handshake_done => {
                self.reserve(body.len())?;
                Ok(InboundEvent::Message { table, body })
            }
            Frame::Request { id, table, timeout_ms, body } if self.handshake_done => {
                self.reserve(body.len())?;
                Ok(InboundEvent::Request { id, table, timeout_ms, body })
            }
            Frame::Ping {} if self.handshake_done => {
                self.queue.push_back(Frame::Pong {});
                Ok(InboundEvent::Nothing)
            }
            _ => Err(FrameError::Unexpected("frame from the peer")),
        }
    }

    fn handle_hello(&mut self, hello: Hello) -> InboundEvent {
        let refusal = match VersionRange::SUPPORTED.negotiate(hello.versions) {
            _ if hello.node != self.remote_node => Some(Refusal::NotMember),
            None => Some(Refusal::Version),
            Some(version) => {
                self.handshake_done = true;
                self.queue.push_back(Frame::Welcome(Welcome { version, node: self.local_node, window_bytes: self.window_bytes }));
                None
            }
        };
        match refusal {
            Some(reason) => {
                self.queue.push_back(Frame::Refused { reason });
                self.closing = true;
                InboundEvent::Nothing
            }
            None => InboundEvent::Arrived(hello),
        }
    }

    /// Charges a body to the window. One frame may exceed it, because the sender transmits whenever it has any credit left.
    fn reserve(&mut self, bytes: usize) -> Result<(), FrameError> {
        let allowed = self.window_bytes as usize;
        let before = self.held_bytes + self.credit_due_bytes;
        if bytes > 0 && before >= allowed {
            return Err(FrameError::OverCredit { over: before + bytes - allowed });
        }
        self.held_bytes += bytes;
        Ok(())
    }

    /// Frees the bytes of a consumed body. Credit is returned to the peer once it reaches a quarter of the window.
    pub fn release(&mut self, bytes: usize) {
        self.held_bytes -= bytes;
        self.credit_due_bytes += bytes;
        if self.credit_due_bytes * 4 >= self.window_bytes as usize {
            self.queue.push_back(Frame::Credit { bytes: self.credit_due_bytes as u32 });
            self.credit_due_bytes = 0;
        }
    }

    pub fn respond(&mut self, id: u64, response: ResponseBody) {
        let response = match response {
            ResponseBody::Done(body) if body.len() > BODY_BYTES_MAX => ResponseBody::Refused(Refusal::Busy),
            fits => fits,
        };
        if let ResponseBody::Done(body) = &response {
            self.response_bytes += body.len();
            self.closing |= self.response_bytes > self.response_bytes_max;
        }
        self.queue.push_back(Frame::Response { id, table: self.table, response });
    }

    /// Moves about `bytes_max` of queued frames into `frames`. Returns `false` if the connection must close after sending them.
    pub fn take_frames(&mut self, bytes_max: usize, frames: &mut Vec<Frame>) -> bool {
        let mut bytes = 0;
        while bytes < bytes_max
            && let Some(frame) = self.queue.pop_front()
        {
            let body_bytes = if let Frame::Response { response: ResponseBody::Done(body), .. } = &frame { body.len() } else { 0 };
            self.response_bytes -= body_bytes;
            bytes += body_bytes + 64;
            frames.push(frame);
        }
        !self.closing
    }

    pub(crate) fn has_queued_frames(&self) -> bool {
        !self.queue.is_empty()
    }
}
