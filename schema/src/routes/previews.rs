//! Routes for link previews.

use super::{Access, Rate, Route, operation};
use crate::rest::*;

pub const TAGS: &[(&str, &str)] = &[("previews", "Link previews.")];

/// Like [`with_routes`](crate::with_routes).
#[macro_export]
macro_rules! with_previews_routes {
    ($callback:ident) => {
        $callback! {
            post "/v1/link-previews" => previews::get,
            operation("linkPreview", "previews", Rate::Read, Access::User, "Get the title, summary and image of a web page")
                .request::<LinkPreviewRequest>().response::<LinkPreviewResult>()
                .description("The node fetches the page and caches the result in memory. \
The URL is in the body, so that it stays out of proxy logs.");
        }
    };
}

with_previews_routes!(describe);
