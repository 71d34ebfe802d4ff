//! End-to-end encrypted content, which the server stores and forwards but cannot read.

use serde::{Deserialize, Serialize};

use crate::FileId;
use crate::content::{Attachment, Thread};
use crate::event::Message;

/// The `text` of every encrypted message. Clients without encryption support and notifications show it.
pub const PLACEHOLDER: &str = "🔒 Encrypted message";
/// Fits the longest text, attachment descriptors and custom data in base64.
pub const PAYLOAD_BYTES_MAX: usize = 48 * 1024;

/// The encrypted content of a message or an edit.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
pub struct Ciphertext {
    /// A Megolm message as JSON text, at most 48 KiB.
    pub payload: String,
    /// The room's head when the sender listed the recipients. After a later member or device change the room answers `out_of_order`.
    pub recipients_at: u64,
}

/// What the server knows of an encrypted attachment, so that it can delete the file with its message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct EncryptedFile {
    pub id: FileId,
    /// In bytes.
    pub size: u64,
}

impl Ciphertext {
    /// The only way that a request becomes an encrypted message, so none carries plaintext beside its ciphertext.
    pub fn into_message(self, reply: Option<u64>, thread: Option<Thread>, files: Vec<EncryptedFile>) -> Message {
        let attachment = |EncryptedFile { id, size }| Attachment {
            id,
            size,
            name: "encrypted".into(),
            content_type: "application/octet-stream".into(),
            ..Attachment::default()
        };
        let attachments = files.into_iter().map(attachment).collect();
        Message { text: PLACEHOLDER.into(), reply, thread, attachments, encrypted: Some(Box::new(self)), ..Message::default() }
    }
}
