//! Both sides of the handshake, which negotiates the version and proves knowledge of the secret. Authentication is mutual, so an impostor
//! on the store process's port learns nothing from a node and is not trusted.

use std::io;

use schema::level::OUTDATED_NODE;
use schema::record::Record;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use uuid::Uuid;

use super::codec::{Decoder, encode};
use super::frame::{Call, Frame, Refusal, Response, VersionRange, Welcome};
use super::secret::{NONCE_BYTES, Nonces, Secret, Side, nonce};
use crate::identity::StoreIdentity;
use crate::{Records, level};

pub trait Stream: AsyncRead + AsyncWrite + Unpin + Send {}
impl<S: AsyncRead + AsyncWrite + Unpin + Send> Stream for S {}

#[derive(Debug, thiserror::Error)]
pub enum HandshakeError {
    #[error("connection lost: {0}")]
    Io(#[from] io::Error),
    /// A retry cannot succeed until an operator acts. The message is one sentence.
    #[error("{0}")]
    Refused(&'static str),
}

/// Runs the node's side. The returned decoder holds any bytes read beyond the handshake.
pub(crate) async fn client_handshake(stream: &mut impl Stream, secret: &Secret) -> Result<(Welcome, Decoder), HandshakeError> {
    let secret = secret.current().await?;
    let mut decoder = Decoder::default();
    let node_nonce = nonce()?;
    write_frame(stream, &Frame::Hello { versions: VersionRange::SUPPORTED, nonce: node_nonce.clone() }).await?;
    let (store_nonce, proof) = match read_frame(stream, &mut decoder).await? {
        Frame::Challenge { version, .. } if version < VersionRange::SUPPORTED.newest => {
            return Err(HandshakeError::Refused("the store process runs an older release; upgrade it before the nodes"));
        }
        Frame::Challenge { nonce, proof, .. } => (nonce, proof),
        other => return Err(rejection_error(&other)),
    };
    let nonces = Nonces { node: node_nonce, store: store_nonce };
    if nonces.store.len() != NONCE_BYTES || !secret.is_proof(Side::Store, &nonces, &proof) {
        return Err(HandshakeError::Refused(
            "the store process uses a different secret; set store.secret_file to the file it was started with",
        ));
    }
    write_frame(stream, &Frame::Proof { proof: secret.prove(Side::Node, &nonces) }).await?;
    match read_frame(stream, &mut decoder).await? {
        Frame::Welcome(welcome) => {
            decoder.trust();
            Ok((welcome, decoder))
        }
        other => Err(rejection_error(&other)),
    }
}

/// Continues the node's side of a reconnection. The store process may have restarted on other data, or without its volume.
pub async fn check_store(stream: &mut impl Stream, decoder: &mut Decoder, expected: Uuid) -> Result<(), HandshakeError> {
    let call = Call::Get { key: StoreIdentity::key_of().into() };
    write_frame(stream, &Frame::Request { id: 0, timeout_ms: 3_000, call }).await?;
    let Frame::Response { response: Response::Row { row }, .. } = read_frame(stream, decoder).await? else {
        return Err(io::Error::other("cannot read the store's identity").into());
    };
    match row.map(|row| StoreIdentity::decode_row(&row.value)) {
        Some(Ok(identity)) if identity.id == expected => Ok(()),
        _ => Err(HandshakeError::Refused(
            "the store process now serves another store than this node started on; correct its --data, or stop and start all nodes",
        )),
    }
}

fn rejection_error(frame: &Frame) -> HandshakeError {
    match frame {
        Frame::Refused { reason: Refusal::Version } => HandshakeError::Refused(
            "the store process has an incompatible version; upgrade it first if it is older, or else this node; \
             to skip a release, stop all nodes and upgrade them together",
        ),
        Frame::Refused { reason: Refusal::Secret } => {
            HandshakeError::Refused("the store process rejected the secret; set store.secret_file to the file it was started with")
        }
        Frame::Refused { reason: Refusal::Full } => {
            HandshakeError::Io(io::Error::other("the store process has reached its connection limit"))
        }
        _ => HandshakeError::Io(io::Error::other("the server is not a store process")),
    }
}

/// Runs the store process's side. `welcome` is `None` if the connection limit is reached.
pub(crate) async fn server_handshake(
    stream: &mut impl Stream,
    secret: &Secret,
    welcome: Option<Welcome>,
    records: &dyn Records,
) -> Result<Decoder, HandshakeError> {
    let mut decoder = Decoder::default();
    let Frame::Hello { versions, nonce: node_nonce } = read_frame(stream, &mut decoder).await? else {
        return Err(HandshakeError::Refused("no hello received"));
    };
    let mut supported = VersionRange::SUPPORTED;
    if versions.newest < supported.newest {
        let level = level::read(records).await.map_err(io::Error::other)?;
        supported.oldest = supported.oldest.max(1 + level.0);
    }
    let Some(version) = supported.negotiate(versions) else {
        write_frame(stream, &Frame::Refused { reason: Refusal::Version }).await?;
        let is_outdated = versions.newest < VersionRange::SUPPORTED.oldest;
        let reason = if is_outdated { OUTDATED_NODE } else { "the node's release is too old or too new for this store" };
        return Err(HandshakeError::Refused(reason));
    };
    let nonces = Nonces { node: node_nonce, store: nonce()? };
    if nonces.node.len() != NONCE_BYTES {
        return Err(HandshakeError::Refused("invalid hello"));
    }
    let secret = secret.current().await?;
    let proof = secret.prove(Side::Store, &nonces);
    write_frame(stream, &Frame::Challenge { version, nonce: nonces.store.clone(), proof }).await?;
    let is_authenticated =
        matches!(read_frame(stream, &mut decoder).await?, Frame::Proof { proof } if secret.is_proof(Side::Node, &nonces, &proof));
    if !is_authenticated {
        write_frame(stream, &Frame::Refused { reason: Refusal::Secret }).await?;
        return Err(HandshakeError::Refused("wrong secret"));
    }
    let Some(welcome) = welcome else {
        write_frame(stream, &Frame::Refused { reason: Refusal::Full }).await?;
        return Err(HandshakeError::Refused("connection limit reached"));
    };
    decoder.trust();
    write_frame(stream, &Frame::Welcome(welcome)).await?;
    Ok(decoder)
}

pub async fn write_frame(stream: &mut impl Stream, frame: &Frame) -> io::Result<()> {
    let mut bytes = Vec::new();
    encode(frame, &mut bytes);
    stream.write_all(&bytes).await?;
    stream.flush().await
}

pub async fn read_frame(stream: &mut impl Stream, decoder: &mut Decoder) -> io::Result<Frame> {
    let mut bytes = [0; 1024];
    loop {
        if let Some(frame) = decoder.frame().map_err(io::Error::other)? {
            return Ok(frame);
        }
        match stream.read(&mut bytes).await? {
            0 => return Err(io::ErrorKind::UnexpectedEof.into()),
            count => decoder.push(&bytes[..count]),
        }
    }
}
