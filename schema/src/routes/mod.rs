//! The REST routes. The table of its area declares each one once; the router, the OpenAPI document, the TypeScript types and the
//! authorisation tests all derive from it.

macro_rules! describe {
    ($($method:ident $path:literal => $handler:path, $route:expr;)*) => {
        pub const ROUTES: &[Route] = &[$(Route { method: stringify!($method), path: $path, ..$route },)*];
    };
}

mod access;
mod acting;
mod assistant;
mod audience;
mod batch;
mod body;
mod calls;
mod documents;
mod e2ee;
mod files;
mod identity;
mod inbox;
mod integration;
mod later;
mod moderation;
mod notify;
mod previews;
mod privacy;
mod rate;
mod search;
mod sharing;
mod table;
mod transfer;

use std::sync::LazyLock;

pub use access::Access;
pub use body::Body;
pub(crate) use body::BodyType;
pub use rate::Rate;
pub use table::ROUTES as CORE_ROUTES;

use crate::ErrorCode::{self, *};
use crate::authz::Action;
use crate::rest::Committed;

/// Every route of the REST API.
pub static ROUTES: LazyLock<Vec<Route>> = LazyLock::new(|| {
    [
        table::ROUTES,
        moderation::ROUTES,
        identity::ROUTES,
        integration::ROUTES,
        files::ROUTES,
        previews::ROUTES,
        sharing::ROUTES,
        batch::ROUTES,
        search::ROUTES,
        documents::ROUTES,
        assistant::ROUTES,
        notify::ROUTES,
        later::ROUTES,
        calls::ROUTES,
        privacy::ROUTES,
        e2ee::ROUTES,
        transfer::ROUTES,
        audience::ROUTES,
        inbox::ROUTES,
    ]
    .concat()
});

/// Sections of the API documents, in order.
pub static TAGS: LazyLock<Vec<(&str, &str)>> = LazyLock::new(|| {
    [
        table::TAGS,
        moderation::TAGS,
        identity::TAGS,
        integration::TAGS,
        files::TAGS,
        previews::TAGS,
        search::TAGS,
        documents::TAGS,
        assistant::TAGS,
        notify::TAGS,
        later::TAGS,
        calls::TAGS,
        privacy::TAGS,
        e2ee::TAGS,
        transfer::TAGS,
    ]
    .concat()
});

const CURSOR: Parameter = optional("cursor", "string", "The `cursor` of the previous page. Omit it for the first page.");
const SEARCH: Parameter = optional(
    "q",
    "string",
    "Any part of a username or display name. Case and accents are ignored. One Latin letter may match only the start of a word.",
);
const TOTALS: Parameter = optional("totals", "boolean", "Return reactions as totals in `reactions`, instead of as events in `marks`.");
const LIMIT: Parameter = optional("limit", "integer", "Page size: 50 by default, at most 200.");

/// One operation of the REST API.
#[derive(Clone, Copy, Debug)]
pub struct Route {
    /// In lower case.
    pub method: &'static str,
    pub path: &'static str,
    /// The unique OpenAPI `operationId`.
    pub name: &'static str,
    pub tag: &'static str,
    pub summary: &'static str,
    pub description: &'static str,
    /// Whether the route requires an access token.
    pub authenticated: bool,
    /// Whether the route appends a room event. Such a route accepts an `Idempotency-Key` and returns `Committed`.
    pub ordered: bool,
    pub query: &'static [Parameter],
    /// Names of header parameters that the OpenAPI document defines.
    pub headers: &'static [&'static str],
    pub request: Option<Body>,
    /// Whether the request may also be a JSON Merge Patch.
    pub merge_patch: bool,
    /// `None` for `204 No Content`.
    pub response: Option<Body>,
    /// Whether a body that `request` or `response` does not describe may be bytes, as the description explains.
    pub raw: bool,
    /// Whether success is `303 See Other`.
    pub redirects: bool,
    /// Whether calls are recorded in the audit log.
    pub audited: bool,
    pub rate: Rate,
    /// Whether a user needs a recent sign-in, if the server requires that.
    pub sensitive: bool,
    access: Access,
    errors: &'static [ErrorCode],
}

/// A query parameter.
#[derive(Clone, Copy, Debug)]
pub struct Parameter {
    pub name: &'static str,
    /// A JSON Schema type.
    pub kind: &'static str,
    pub required: bool,
    pub description: &'static str,
}

const fn optional(name: &'static str, kind: &'static str, description: &'static str) -> Parameter {
    Parameter { name, kind, required: false, description }
}

const fn required(name: &'static str, kind: &'static str, description: &'static str) -> Parameter {
    Parameter { name, kind, required: true, description }
}

/// Starts a declaration; the table fills in the method and path.
const fn operation(name: &'static str, tag: &'static str, rate: Rate, access: Access, summary: &'static str) -> Route {
    Route {
        method: "",
        path: "",
        name,
        tag,
        summary,
        description: "",
        authenticated: !matches!(access, Access::Public),
        ordered: false,
        query: &[],
        headers: &[],
        request: None,
        merge_patch: false,
        response: None,
        raw: false,
        redirects: false,
        audited: false,
        rate,
        sensitive: false,
        access,
        errors: &[],
    }
}

impl Route {
    pub fn access(&self) -> Access {
        self.access
    }

    /// Every error code that the route may return.
    pub fn error_codes(&self) -> Vec<ErrorCode> {
        let mut codes = vec![BadRequest, RateLimited, Busy, Unavailable, Draining, Internal];
        codes.extend(self.errors);
        if self.request.is_some() {
            codes.push(TooLong);
        }
        if self.authenticated {
            codes.extend([Unauthenticated, TokenExpired, LoginRevoked]);
        }
        if self.sensitive {
            codes.push(ReauthenticationRequired);
        }
        if self.ordered {
            codes.extend([Forbidden, NotFound, Archived, IdConflict, ExpiredId, ReadOnly]);
        }
        codes
    }

    const fn request<T: BodyType>(self) -> Self {
        Self { request: Some(Body::of::<T>()), ..self }
    }
    const fn raw(self) -> Self {
        Self { raw: true, ..self }
    }
    const fn redirects(self) -> Self {
        Self { redirects: true, ..self }
    }
    const fn audited(self) -> Self {
        Self { audited: true, ..self }
    }
    const fn sensitive(self) -> Self {
        Self { sensitive: true, ..self }
    }

    const fn merge_patch(self) -> Self {
        Self { merge_patch: true, ..self }
    }
    const fn response<T: BodyType>(self) -> Self {
        Self { response: Some(Body::of::<T>()), ..self }
    }
    const fn ordered(self) -> Self {
        Self { ordered: true, ..self.response::<Committed>() }
    }
    const fn query(self, query: &'static [Parameter]) -> Self {
        Self { query, ..self }
    }
    const fn headers(self, headers: &'static [&'static str]) -> Self {
        Self { headers, ..self }
    }
    const fn description(self, description: &'static str) -> Self {
        Self { description, ..self }
    }
    const fn errors(self, errors: &'static [ErrorCode]) -> Self {
        Self { errors, ..self }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;

    use super::*;

    #[test]
    fn each_rate_class_matches_how_the_route_identifies_its_caller() {
        for route in ROUTES.iter() {
            assert_eq!(route.rate == Rate::Public, !route.authenticated, "{}", route.name);
            assert_eq!(route.rate == Rate::ApiKey, route.path.starts_with("/v1/server/"), "{}", route.name);
            assert!(!route.audited || !matches!(route.rate, Rate::Read | Rate::Write), "{} can flood the audit log", route.name);
        }
    }

    #[test]
    fn each_access_matches_the_path_and_the_kind_of_route() {
        for route in ROUTES.iter() {
            let is_decided_by_router = matches!(route.access, Access::Room(_));
            assert!(!is_decided_by_router || route.path.contains("{room}"), "{} has no room to decide in", route.name);
            assert_eq!(matches!(route.access, Access::Key(_)), route.rate == Rate::ApiKey, "{}", route.name);
            if route.path.starts_with("/v1/admin/") {
                assert!(matches!(route.access, Access::Admin | Access::Operator(_)), "{}", route.name);
            }
        }
    }

    #[test]
    fn every_route_has_a_unique_name_and_a_declared_tag() {
        let mut names = HashSet::new();
        for route in ROUTES.iter() {
            assert!(names.insert(route.name), "{} is declared twice", route.name);
            assert!(TAGS.iter().any(|(tag, _)| *tag == route.tag), "{} has an unknown tag", route.name);
        }
    }
}
