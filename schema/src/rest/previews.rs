//! Request and response bodies for link previews.

use serde::{Deserialize, Serialize};

request_bodies! {
    /// `POST /v1/link-previews`
    LinkPreviewRequest { url: String }
}

response_bodies! {
    /// Either a preview or the reason why there is none.
    LinkPreviewResult {
        #[serde(default, skip_serializing_if = "Option::is_none")]
        preview: Option<LinkPreview>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        reason: Option<String>,
    }
    /// What a page says about itself, as plain text. Both texts are empty for a link to an image.
    LinkPreview {
        title: String,
        description: String,
        /// A re-encoded thumbnail as a `data:` URL, so that clients never contact the site.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        image: Option<String>,
    }
}
