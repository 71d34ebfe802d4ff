//! A proxy between a node and its store process that reads frames, and cuts the connection at one of them.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use store::remote::{Call, Decoder, Frame, encode};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};

/// Where the connection is cut, once.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cut {
    /// The store process never gets the call.
    BeforeRequest,
    /// The store process executes the call, but the node never gets the response.
    BeforeResponse,
}

type Plan = Arc<Mutex<Option<(Cut, fn(&Call) -> bool)>>>;

pub struct Proxy {
    pub address: SocketAddr,
    plan: Plan,
    is_dropping: Arc<AtomicBool>,
}

impl Proxy {
    pub async fn start(process: SocketAddr) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let plan = Plan::default();
        let planned = plan.clone();
        let is_dropping = Arc::<AtomicBool>::default();
        let drops = is_dropping.clone();
        tokio::spawn(async move {
            while let Ok((node, _)) = listener.accept().await {
                // When either direction ends, the other is closed too.
                tokio::spawn(relay(node, process, planned.clone(), drops.clone()));
            }
        });
        Self { address, plan, is_dropping }
    }

    /// While this is on, frames vanish and connections stay open.
    pub fn drop_frames(&self, is_dropping: bool) {
        self.is_dropping.store(is_dropping, Ordering::Relaxed);
    }

    /// Cuts the connection at the next call that `is_target` selects.
    pub fn cut(&self, cut: Cut, is_target: fn(&Call) -> bool) {
        *self.plan.lock() = Some((cut, is_target));
    }
    pub fn has_cut(&self) -> bool {
        self.plan.lock().is_none()
    }
}

async fn relay(node: TcpStream, process: SocketAddr, plan: Plan, is_dropping: Arc<AtomicBool>) {
    let Ok(process) = TcpStream::connect(process).await else { return };
    let ((from_node, to_node), (from_process, to_process)) = (node.into_split(), process.into_split());
    let target_id = Mutex::new(None);
    let calls = forward(from_node, to_process, &is_dropping, |frame| {
        let Frame::Request { id, call, .. } = frame else { return true };
        let mut plan = plan.lock();
        match *plan {
            Some((Cut::BeforeRequest, is_target)) if is_target(call) => {
                *plan = None;
                false
            }
            Some((Cut::BeforeResponse, is_target)) if is_target(call) => {
                *target_id.lock() = Some(*id);
                true
            }
            _ => true,
        }
    });
    let responses = forward(from_process, to_node, &is_dropping, |frame| {
        let is_target = matches!(frame, Frame::Response { id, .. } if *target_id.lock() == Some(*id));
        if is_target {
            *plan.lock() = None;
        }
        !is_target
    });
    tokio::select! { () = calls => {} () = responses => {} }
}

/// Forwards frames until `should_forward` rejects one.
async fn forward(mut from: OwnedReadHalf, mut to: OwnedWriteHalf, is_dropping: &AtomicBool, should_forward: impl Fn(&Frame) -> bool) {
    let (mut decoder, mut bytes) = (Decoder::default(), vec![0; 1 << 16]);
    decoder.trust();
    while let Ok(count @ 1..) = from.read(&mut bytes).await {
        decoder.push(&bytes[..count]);
        while let Some(frame) = decoder.frame().unwrap() {
            if is_dropping.load(Ordering::Relaxed) {
                continue;
            }
            if !should_forward(&frame) {
                return;
            }
            let mut encoded = Vec::new();
            encode(&frame, &mut encoded);
            if to.write_all(&encoded).await.is_err() {
                return;
            }
        }
    }
}
