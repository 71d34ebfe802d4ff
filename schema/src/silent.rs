//! The `silent` flag of a message.
//!
//! [`Message`] is released and cannot gain a field. In memory, the flag is therefore a private part of the message's [`Custom`] data, which
//! no request can set. In the serialised form it is a field of its own.

use std::borrow::Cow;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::ciphertext::Ciphertext;
use crate::content::{Attachment, Custom, Thread};
use crate::event::{Message, Origin};

impl Message {
    /// Whether the message causes no unread count, mention or notification.
    pub fn is_silent(&self) -> bool {
        self.custom.as_ref().is_some_and(Custom::is_silent)
    }

    /// Makes the message silent if `silent` is set. Assigning to `custom` afterwards undoes that, unlike [`Self::replace_custom`].
    #[must_use]
    pub fn with_silent(mut self, silent: bool) -> Self {
        if silent {
            self.custom = Some(self.custom.take().unwrap_or_default().silenced());
        }
        self
    }

    pub fn replace_custom(&mut self, custom: &Custom) {
        self.custom = Some(if self.is_silent() { custom.silenced() } else { custom.clone() });
    }

    /// The custom data, unless it only carries the `silent` flag.
    pub fn custom_data(&self) -> Option<&Custom> {
        self.custom.as_ref().filter(|custom| !(custom.is_silent() && custom.is_empty()))
    }

    /// Whether the message has custom data and nothing to read.
    pub fn is_custom_only(&self) -> bool {
        self.text.trim().is_empty() && self.attachments.is_empty() && self.custom.as_ref().is_some_and(|custom| !custom.is_empty())
    }
}

#[derive(Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
#[serde(rename = "Message")]
struct Serialized<'a> {
    /// Markdown; a mention is `<@user-id>`. It is empty in a message that has only custom data.
    text: Cow<'a, str>,
    /// Seq of the message that this one replies to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    reply: Option<u64>,
    /// Source metadata, for imported messages.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    origin: Option<Cow<'a, Origin>>,
    /// Files uploaded to this room, at most 10. If the sender gave no text, `text` lists their names, one per line.
    #[serde(default, skip_serializing_if = "<[Attachment]>::is_empty")]
    attachments: Cow<'a, [Attachment]>,
    /// Set on a thread reply.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    thread: Option<Thread>,
    /// Application data.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    custom: Option<Custom>,
    /// The import converted `text` to our Markdown. Other imported text may contain Slack's markup.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    converted: bool,
    /// Whether this differs from what the author sent: the before-send hook changed it, or `text` is that of a later edit.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    rewritten: bool,
    /// The content of an end-to-end encrypted message. `text` is then a placeholder.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    encrypted: Option<Cow<'a, Ciphertext>>,
    /// Whether the backend sent it without an unread count, a mention or a notification.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    silent: bool,
}

impl Serialize for Message {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let Self { text, reply, origin, attachments, thread, custom: _, converted, rewritten, encrypted } = self;
        let serialized = Serialized {
            text: Cow::Borrowed(text.as_str()),
            reply: *reply,
            origin: origin.as_ref().map(Cow::Borrowed),
            attachments: Cow::Borrowed(attachments.as_slice()),
            thread: *thread,
            custom: self.custom_data().cloned(),
            converted: *converted,
            rewritten: *rewritten,
            encrypted: encrypted.as_deref().map(Cow::Borrowed),
            silent: self.is_silent(),
        };
        serialized.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Message {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let Serialized { text, reply, origin, attachments, thread, custom, converted, rewritten, encrypted, silent } =
            Serialized::deserialize(deserializer)?;
        let message = Self {
            text: text.into_owned(),
            reply,
            origin: origin.map(Cow::into_owned),
            attachments: attachments.into_owned(),
            thread,
            custom,
            converted,
            rewritten,
            encrypted: encrypted.map(|encrypted| Box::new(encrypted.into_owned())),
        };
        Ok(message.with_silent(silent))
    }
}

#[cfg(feature = "generate")]
impl schemars::JsonSchema for Message {
    fn schema_name() -> Cow<'static, str> {
        "Message".into()
    }

    fn json_schema(generator: &mut schemars::SchemaGenerator) -> schemars::Schema {
        <Serialized<'static> as schemars::JsonSchema>::json_schema(generator)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::{from_json, from_msgpack, to_json, to_msgpack};

    fn message(json: &str) -> Message {
        from_json(json.as_bytes()).unwrap()
    }

    #[test]
    fn the_flag_is_a_field_of_its_own_in_both_formats() {
        for json in [r#"{"text":"hi","silent":true}"#, r#"{"text":"","custom":{"a":1},"silent":true}"#] {
            let decoded = message(json);
            assert!(decoded.is_silent());
            assert_eq!(to_json(&decoded), json);
            assert_eq!(from_msgpack::<Message>(&to_msgpack(&decoded)).unwrap(), decoded);
        }
    }

    #[test]
    fn custom_data_neither_sets_nor_clears_the_flag() {
        let loud = message(r#"{"text":"","custom":{"silent":true}}"#);
        assert!(!loud.is_silent());
        let mut silent = message(r#"{"text":"hi","silent":true}"#);
        silent.replace_custom(loud.custom_data().unwrap());
        assert_eq!(to_json(&silent), r#"{"text":"hi","custom":{"silent":true},"silent":true}"#);
    }
}
