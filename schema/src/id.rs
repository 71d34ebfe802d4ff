//! IDs as newtypes over 16 bytes. Callers generate them (UUIDv7), because this crate has no clock or randomness.
//!
//! Text formats write a hyphenated UUID and binary formats 16 bytes. Decoders accept both, so a client can use whichever is easier.

use std::fmt;

use serde::de::{self, Deserialize, Deserializer, Visitor};
use serde::ser::{Serialize, Serializer};
use sha2::{Digest, Sha256};
use uuid::Uuid;

macro_rules! id {
    ($(#[doc = $doc:literal])* $name:ident) => {
        $(#[doc = $doc])*
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
        pub struct $name(pub Uuid);

        impl $name {
            pub const fn from_bytes(bytes: [u8; 16]) -> Self {
                Self(Uuid::from_bytes(bytes))
            }
            pub fn as_bytes(&self) -> &[u8; 16] {
                self.0.as_bytes()
            }
        }
        impl AsRef<[u8]> for $name {
            fn as_ref(&self) -> &[u8] {
                self.0.as_bytes()
            }
        }
        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                self.0.hyphenated().fmt(f)
            }
        }
        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, "{}({})", stringify!($name), self.0.hyphenated())
            }
        }
        impl std::str::FromStr for $name {
            type Err = uuid::Error;
            fn from_str(text: &str) -> Result<Self, uuid::Error> {
                Uuid::try_parse(text).map(Self)
            }
        }
        impl Serialize for $name {
            fn serialize<S: Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
                if s.is_human_readable() {
                    let mut buffer = [0; uuid::fmt::Hyphenated::LENGTH];
                    s.serialize_str(self.0.hyphenated().encode_lower(&mut buffer))
                } else {
                    s.serialize_bytes(self.0.as_bytes())
                }
            }
        }
        impl<'de> Deserialize<'de> for $name {
            fn deserialize<D: Deserializer<'de>>(d: D) -> Result<Self, D::Error> {
                d.deserialize_any(IdVisitor).map(Self)
            }
        }
        #[cfg(feature = "generate")]
        impl schemars::JsonSchema for $name {
            fn schema_name() -> std::borrow::Cow<'static, str> {
                stringify!($name).into()
            }
            fn json_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
                schemars::json_schema!({ "type": "string", "format": "uuid", "description": concat!($($doc),*).trim() })
            }
        }
    };
}

id!(
    /// A user.
    UserId
);
id!(
    /// One installation of a client.
    DeviceId
);
id!(
    /// A conversation or a workspace (a room without messages).
    RoomId
);
id!(
    /// Client-generated id of an ordered request. Retries must reuse it.
    Cmid
);
id!(
    /// A signed-in device's tokens.
    LoginId
);
id!(
    /// The data set a node serves; when it changes, clients must discard cached state.
    InstallationId
);

id!(
    /// An invitation to sign up.
    InviteId
);

id!(
    /// A moderation rule.
    RuleId
);
id!(
    /// A reported message in a moderation queue.
    ReportId
);

id!(
    /// An API key or a webhook.
    IntegrationId
);

id!(
    /// A scheduled message. The client generates it.
    ScheduledId
);
id!(
    /// A sidebar section. The client generates it.
    SectionId
);

id!(
    /// A durable job.
    JobId
);

id!(
    /// An uploaded file.
    FileId
);

id!(
    /// A call or a live stream.
    CallId
);
id!(
    /// One device's stay in a call. The device chooses a random id.
    PeerId
);

id!(
    /// A shared document.
    DocumentId
);

impl UserId {
    /// The author of events that the server creates itself. No account has this id.
    pub const SYSTEM: Self = Self::from_bytes([0xff; 16]);
    /// The name of [`Self::SYSTEM`] as the author of a message, where the server has to supply one.
    pub const SYSTEM_NAME: &str = "System";
    /// The bot account of the AI assistant.
    pub const ASSISTANT: Self = Self(Uuid::from_u128(0xaaaa_aaaa_aaaa_8aaa_aaaa_aaaa_aaaa_aaaa));
}

impl Cmid {
    const ERASURE_PREFIX: [u8; 6] = *b"erased";
    const IMPORT_PREFIX: [u8; 3] = *b"imp";
    const LINK_PREFIX: [u8; 6] = *b"bylink";
    const REDACTION_PREFIX: [u8; 6] = *b"redact";

    /// Marks the id of a `member` event as the use of its author's invitation link. The UUID version stays the same.
    pub fn into_link_join(self) -> Self {
        self.with_prefix(&Self::LINK_PREFIX)
    }

    /// Marks the id of an edit that removes the message's earlier text. The UUID version stays the same.
    pub fn into_redaction(self) -> Self {
        self.with_prefix(&Self::REDACTION_PREFIX)
    }

    pub fn is_redaction(&self) -> bool {
        self.as_bytes().starts_with(&Self::REDACTION_PREFIX)
    }

    /// Marks the id of a reaction's removal as part of its author's erasure. The id remains when the event loses its body.
    pub fn into_erasure(self) -> Self {
        self.with_prefix(&Self::ERASURE_PREFIX)
    }

    pub fn is_erasure(&self) -> bool {
        self.as_bytes().starts_with(&Self::ERASURE_PREFIX)
    }

    fn with_prefix(self, prefix: &[u8]) -> Self {
        let mut bytes = *self.as_bytes();
        bytes[..prefix.len()].copy_from_slice(prefix);
        Self::from_bytes(bytes)
    }

    pub fn is_link_join(&self) -> bool {
        self.as_bytes().starts_with(&Self::LINK_PREFIX)
    }

    /// The id of an imported event, from a hash of its identity in the source.
    pub fn imported(mut hash: [u8; 16]) -> Self {
        hash[..Self::IMPORT_PREFIX.len()].copy_from_slice(&Self::IMPORT_PREFIX);
        Self(uuid::Builder::from_sha1_bytes(hash).into_uuid())
    }

    /// Clients choose their own ids, so this must not grant anything.
    pub fn is_imported(&self) -> bool {
        self.0.get_version_num() == 5 && self.as_bytes().starts_with(&Self::IMPORT_PREFIX)
    }
}

struct IdVisitor;

impl Visitor<'_> for IdVisitor {
    type Value = Uuid;
    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a UUID, as hyphenated text or 16 bytes")
    }
    fn visit_str<E: de::Error>(self, text: &str) -> Result<Uuid, E> {
        Uuid::try_parse(text).map_err(|_| E::invalid_value(de::Unexpected::Str(text), &self))
    }
    fn visit_bytes<E: de::Error>(self, bytes: &[u8]) -> Result<Uuid, E> {
        Uuid::from_slice(bytes).map_err(|_| E::invalid_length(bytes.len(), &self))
    }
}

impl RoomId {
    /// The direct room of two users: a UUIDv8 (RFC 9562, 5.8) from the SHA-256 of the sorted pair, so both always open the same room.
    pub fn direct(a: UserId, b: UserId) -> Self {
        let (low, high) = if a <= b { (a, b) } else { (b, a) };
        let hash = Sha256::new_with_prefix(b"hubbub direct").chain_update(low.as_bytes()).chain_update(high.as_bytes());
        let mut bytes = [0; 16];
        bytes.copy_from_slice(&hash.finalize()[..16]);
        Self(Uuid::new_v8(bytes))
    }

    /// Whether the ID has the form of a direct room's. Such an ID is reserved for its two users, although anyone can compute it.
    pub fn is_direct(self) -> bool {
        self.0.get_version_num() == 8
    }

    /// Whether a client may have generated the ID. IDs of other forms are derived, and clients must not claim them.
    pub fn is_client_generated(self) -> bool {
        self.0.get_version_num() == 7
    }
}

/// Whether the ID has the form of a canary's user or room: timestamp 0. No account has it, but a client can choose it for a room.
pub fn is_canary_id(id: Uuid) -> bool {
    id.as_bytes()[..6] == [0; 6]
}

/// A slot number, below the cluster's slot count (256 by default).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug, serde::Serialize, serde::Deserialize)]
#[serde(transparent)]
pub struct SlotId(pub u16);

/// Identifies a connection on its node: the I/O worker (`worker`), the index in that worker's slab, and how often that index has been reused.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, serde::Serialize, serde::Deserialize)]
pub struct ConnectionId {
    #[serde(rename = "lot")]
    pub worker: u16,
    pub generation: u16,
    pub index: u32,
}

/// Formats as worker, index and generation, such as `3.17.40112`.
impl fmt::Display for ConnectionId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}.{}", self.worker, self.index, self.generation)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn user(n: u8) -> UserId {
        UserId::from_bytes([n; 16])
    }

    #[test]
    fn a_direct_room_is_the_same_from_both_sides() {
        assert_eq!(RoomId::direct(user(1), user(2)), RoomId::direct(user(2), user(1)));
        assert_ne!(RoomId::direct(user(1), user(2)), RoomId::direct(user(1), user(3)));
        assert!(RoomId::direct(user(1), user(2)).is_direct() && !RoomId::direct(user(1), user(2)).is_client_generated());
        assert!(RoomId(Uuid::now_v7()).is_client_generated());
    }

    #[test]
    fn an_id_reads_as_text_and_as_bytes_in_messagepack() {
        let id = user(7);
        let text = rmp_serde::to_vec(&id.to_string()).unwrap();
        let binary = rmp_serde::to_vec(&id).unwrap();
        assert_eq!(binary.len(), 18);
        assert_eq!(rmp_serde::from_slice::<UserId>(&text).unwrap(), id);
        assert_eq!(rmp_serde::from_slice::<UserId>(&binary).unwrap(), id);
        assert!(serde_json::from_str::<UserId>("\"../etc\"").is_err());
    }
}
