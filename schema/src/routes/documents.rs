//! Routes for shared documents.

use super::{Access, Action, CURSOR, Rate, Route, operation, optional};
use crate::ErrorCode::*;
use crate::rest::*;

pub const TAGS: &[(&str, &str)] = &[("documents", "Shared Markdown documents. Live editing uses the WebSocket.")];

/// Like [`with_routes`](crate::with_routes).
#[macro_export]
macro_rules! with_documents_routes {
    ($callback:ident) => {
        $callback! {
            get "/v1/rooms/{room}/documents" => documents::list,
                operation("documents", "documents", Rate::Read, Access::Room(Action::Read), "List a room's documents")
                .response::<DocumentList>().errors(&[Forbidden, NotFound]);
            post "/v1/rooms/{room}/documents" => documents::create,
                operation("createDocument", "documents", Rate::Event, Access::Room(Action::EditDocument), "Create a document")
                .query(&[optional("announce", "boolean", "Also post a system message with `custom.document` in the room.")])
                .request::<DocumentFields>().response::<DocumentInfo>().errors(&[Forbidden, NotFound, Archived, ReadOnly]);
            get "/v1/rooms/{room}/documents/{document}" => documents::text,
                operation("documentText", "documents", Rate::Read, Access::Room(Action::Read), "Get a document's text")
                .response::<DocumentText>().errors(&[Forbidden, NotFound]);
            patch "/v1/rooms/{room}/documents/{document}" => documents::update,
                operation("updateDocument", "documents", Rate::Event, Access::Room(Action::EditDocument),
                    "Rename a document or replace its text")
                .request::<DocumentFields>().errors(&[Forbidden, NotFound, Archived, ReadOnly]);
            delete "/v1/rooms/{room}/documents/{document}" => documents::delete,
                operation("deleteDocument", "documents", Rate::Event, Access::Room(Action::Read), "Delete a document and its versions")
                .audited().errors(&[Forbidden, NotFound, Archived, ReadOnly]).description("For the document's creator and for moderators.");
            get "/v1/rooms/{room}/documents/{document}/export" => documents::export,
                operation("exportDocument", "documents", Rate::Read, Access::Room(Action::Read), "Download a document")
                .raw().errors(&[Forbidden, NotFound]).description("The response is a `text/markdown` attachment.");
            get "/v1/rooms/{room}/documents/{document}/state" => documents::state,
                operation("documentState", "documents", Rate::Read, Access::Room(Action::Read), "Get a document's Yjs state")
                .response::<DocumentState>().errors(&[Forbidden, NotFound]);
            get "/v1/rooms/{room}/documents/{document}/versions" => documents::versions,
                operation("documentVersions", "documents", Rate::Read, Access::Room(Action::Read), "List a document's versions")
                .response::<DocumentVersions>().errors(&[Forbidden, NotFound]);
            post "/v1/rooms/{room}/documents/{document}/versions" => documents::save_version,
                operation("saveDocumentVersion", "documents", Rate::Event, Access::Room(Action::EditDocument),
                    "Save the current text as a version")
                .response::<DocumentVersions>().errors(&[Forbidden, NotFound, Archived, ReadOnly]);
            get "/v1/rooms/{room}/documents/{document}/versions/{revision}" => documents::version,
                operation("documentVersion", "documents", Rate::Read, Access::Room(Action::Read), "Get a version's text")
                .response::<DocumentText>().errors(&[Forbidden, NotFound]);
            post "/v1/rooms/{room}/documents/{document}/versions/{revision}/restore" => documents::restore,
                operation("restoreDocument", "documents", Rate::Event, Access::Room(Action::EditDocument), "Restore a version")
                .errors(&[Forbidden, NotFound, Archived, TooLong, ReadOnly]).description("The current text is saved as a version first.");
            get "/v1/search/documents" => search::documents::search,
                operation("searchDocuments", "documents", Rate::Search, Access::User, "Search the documents in your rooms")
                .query(&[
                    optional("q", "string", "As for `/v1/search`. `from:` matches the creator, and dates match the last change."),
                    optional("tz", "string", "The IANA time zone of dates in `q`. The default is UTC."),
                    CURSOR,
                ])
                .response::<DocumentHits>();
        }
    };
}

with_documents_routes!(describe);
