//! Released names, kept for programs that use them. Each module here is re-exported by the module that it is named after.
//!
//! Enums, traits and modules are re-exported, because a type alias cannot stand in for them everywhere. The compiler does not warn
//! about those.

use crate::RoomId;

pub mod client {
    #[deprecated(note = "use `RoomCommand`")] pub use crate::client::RoomCommand as Act;
    #[deprecated(note = "use `RequestHeader`")] pub type Order = crate::client::RequestHeader;
}

pub mod event {
    #[deprecated(note = "use `RequestedSettings`")] pub type AskedSettings = crate::event::RequestedSettings;
}

pub mod peer {
    #[deprecated(note = "use `RoomCommand`")] pub use crate::peer::RoomCommand as Act;
    #[deprecated(note = "use `PeerResponse`")] pub use crate::peer::PeerResponse as Answer;
    #[deprecated(note = "use `UserChange`")] pub use crate::peer::UserChange as Change;
    #[deprecated(note = "use `PeerRequest`")] pub use crate::peer::PeerRequest as Question;
    #[deprecated(note = "use `PeerMessage`")] pub use crate::peer::PeerMessage as Word;
    #[deprecated(note = "use `RoomSnapshot`")] pub type AwakeRoom = crate::peer::RoomSnapshot;
    #[deprecated(note = "use `SessionSnapshot`")] pub type Known = crate::peer::SessionSnapshot;
    #[deprecated(note = "use `DraftState`")] pub type Left = crate::peer::DraftState;
    #[deprecated(note = "use `ReadMarker`")] pub type Mark = crate::peer::ReadMarker;
    #[deprecated(note = "use `SessionRoom`")] pub type OwnRoom = crate::peer::SessionRoom;
    #[deprecated(note = "use `UserState`")] pub type Personal = crate::peer::UserState;
    #[deprecated(note = "use `RoomUpdates`")] pub type Told = crate::peer::RoomUpdates;
}

pub mod peer_trace {
    #[deprecated(note = "use `TraceQuery`")] pub use crate::peer::trace::TraceQuery as Which;
    #[deprecated(note = "use `TraceTarget`")] pub use crate::peer::trace::TraceTarget as Whose;
    #[deprecated(note = "use `TracedMessage`")] pub type Followed = crate::peer::trace::TracedMessage;
    #[deprecated(note = "use `TraceStep`")] pub type Noted = crate::peer::trace::TraceStep;
}

pub mod record {
    #[deprecated(note = "use `ChosenStatus`")] pub type Chosen = crate::record::ChosenStatus;
    #[deprecated(note = "use `DisabledAccount`")] pub type Disabled = crate::record::DisabledAccount;
    #[deprecated(note = "use `ClusterInvite`")] pub type GroupInvite = crate::record::ClusterInvite;
    #[deprecated(note = "use `PreviousToken`")] pub type Previous = crate::record::PreviousToken;
}

pub mod rest {
    #[deprecated(note = "use `Committed`")] pub type Landed = crate::rest::Committed;
}

pub mod wire {
    use crate::wire::Format;
    #[deprecated(note = "use `page_envelope`")]
    pub fn around_page(format: Format, id: u32) -> (Vec<u8>, &'static [u8]) { crate::wire::page_envelope(format, id) }
}

impl RoomId {
    #[deprecated(note = "use `is_client_generated`")] pub fn is_of_client(self) -> bool { self.is_client_generated() }
}
