//! The feature level of a command, for callers that predate capabilities.

use crate::client::RoomCommand;
use crate::level::FeatureLevel;
use crate::{RoomSettings, limits};

impl RoomCommand {
    /// The level that the cluster needs for this command.
    pub fn feature_level(&self) -> FeatureLevel {
        match self {
            Self::Create { settings, .. } | Self::Settings { settings } if fits_only_in_characters(settings) => FeatureLevel::APPLICATIONS,
            _ => self.capability().level(),
        }
    }
}

/// Whether the name and the topic are within their limits, but not within the byte limits of release 0.2.0.
fn fits_only_in_characters(RoomSettings { name, topic, .. }: &RoomSettings) -> bool {
    (name.len() > limits::NAME_BYTES_MAX || topic.len() > limits::TOPIC_BYTES_MAX)
        && name.chars().count() <= limits::NAME_CHARS_MAX
        && topic.chars().count() <= limits::TOPIC_CHARS_MAX
}
