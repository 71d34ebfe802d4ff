//! Who may view a room without being a member, and what viewers may do.

use serde::{Deserialize, Serialize};

/// Who may view the room without joining it. `anyone` includes `signed_in`, which includes `token`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum ViewerPolicy {
    #[default]
    Closed,
    /// Holders of a viewer token for this room.
    Token,
    SignedIn,
    Anyone,
}

/// A room's policy for viewers. Viewers can read the room's whole history.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema), schemars(deny_unknown_fields))]
pub struct RoomAccess {
    #[serde(default)]
    pub viewers: ViewerPolicy,
    /// Whether signed-in viewers may post, and edit their messages. Requires `signed_in` or `anyone`.
    #[serde(default)]
    pub post: bool,
    /// Whether signed-in viewers may react. Requires `signed_in` or `anyone`.
    #[serde(default)]
    pub react: bool,
}

/// Limits what all viewers of a room together can send to its audience. Members, moderators and the backend are exempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema), schemars(deny_unknown_fields))]
pub struct ViewerBudget {
    /// Posts, edits and changes of custom data.
    #[cfg_attr(feature = "generate", schemars(range(min = 1, max = 10_000)))]
    pub messages_per_second: u32,
    /// Their size as each viewer receives it.
    #[cfg_attr(feature = "generate", schemars(range(min = 1_000, max = 10_000_000)))]
    pub bytes_per_second: u32,
}

/// The settings that are saved with a [`RoomAccess`], in a row of their own.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ViewerSettings {
    pub budget: Option<ViewerBudget>,
    pub show_custom: bool,
    pub show_attachments: bool,
}

impl ViewerBudget {
    /// The error names the field that is out of range.
    pub fn validate(self) -> Result<(), &'static str> {
        if !(1..=10_000).contains(&self.messages_per_second) {
            return Err("field `budget.messages_per_second`: must be between 1 and 10000");
        }
        if !(1_000..=10_000_000).contains(&self.bytes_per_second) {
            return Err("field `budget.bytes_per_second`: must be between 1000 and 10000000");
        }
        Ok(())
    }
}

impl ViewerPolicy {
    /// The lowest policy that admits a viewer with these credentials.
    pub fn required(has_token: bool, is_signed_in: bool) -> Self {
        match (has_token, is_signed_in) {
            (true, _) => Self::Token,
            (false, true) => Self::SignedIn,
            (false, false) => Self::Anyone,
        }
    }
}

impl RoomAccess {
    pub fn is_open(self) -> bool {
        self.viewers != ViewerPolicy::Closed
    }
    pub fn admits_signed_in(self) -> bool {
        self.viewers >= ViewerPolicy::SignedIn
    }
}
