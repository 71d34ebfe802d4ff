//! Caches history pages, their encodings, views and read permissions.
//!
//! Entries are keyed by room and head. The next event changes the key, and old entries are evicted. Only membership stays valid longer,
//! until a member is removed. Concurrent requests for an entry share one read.
//!
//! Only a redaction changes a page without an event. It invalidates the pages of its own node. For the other nodes, a page with text that
//! an erasure could remove expires quickly, and is never put in the shared cache.
//!
//! With a shared cache, only one node reads a page from the store.

use std::sync::Arc;
use std::time::Duration;

use schema::fate::Removal;
use schema::wire::{Format, to_msgpack};
use schema::{Role, RoomId, UserId, rest};
use store::ephemeral::Cache as Shared;
use store::memory::{Bounds, Cache};
use tokio::time::Instant;

use super::View;
use super::page::Span;
use crate::history::EncodedPage;
use crate::telemetry::metrics::metrics;

/// Room, head and span.
type PageKey = (RoomId, u64, Span);
/// Room, seq and user. The seq is the head or, for a member, the room's last removal.
type RoleKey = (RoomId, u64, UserId);

/// Few enough that each can hold several pages of the maximum size.
const PAGE_SHARDS: usize = 8;
const ERASABLE_PAGE_LIFETIME: Duration = Duration::from_secs(5);

#[derive(Clone)]
struct Cached<T> {
    value: T,
    expires_at: Option<Instant>,
}

impl<T> Cached<T> {
    fn is_expired(&self) -> bool {
        self.expires_at.is_some_and(|at| at <= Instant::now())
    }
}

pub(crate) struct PageCache {
    pages: Cache<PageKey, Cached<Arc<rest::Page>>>,
    encoded: Cache<(PageKey, Format), Cached<EncodedPage>>,
    roles: Cache<RoleKey, Option<Role>>,
    views: Cache<(RoomId, u64), Option<View>>,
    shared: Option<Arc<Shared>>,
}

impl PageCache {
    /// Splits the bytes equally between decoded and encoded pages.
    pub fn new(pages_bytes_max: usize, shared: Option<Arc<Shared>>) -> Self {
        let half = Bounds { shards: PAGE_SHARDS, ..Bounds::up_to(pages_bytes_max as u64 / 2) };
        Self {
            pages: Cache::new(half, page_bytes),
            encoded: Cache::new(half, |_, page: &Cached<EncodedPage>| page.value.bytes.len()),
            roles: Cache::new(Bounds::up_to(8 << 20), |_, _| 0),
            views: Cache::new(Bounds::up_to(8 << 20), |_, view: &Option<View>| view.as_ref().map_or(0, View::heap_bytes)),
            shared,
        }
    }

    /// Returns the page as of `view`. Runs `read` only if the page is not cached, being read, or in the shared cache.
    pub async fn page<E>(
        &self,
        room: RoomId,
        view: &View,
        span: Span,
        read: impl Future<Output = Result<rest::Page, E>>,
    ) -> Result<Arc<rest::Page>, E> {
        Ok(self.page_entry((room, view.head, span), read).await?.value)
    }

    async fn page_entry<E>(&self, key: PageKey, read: impl Future<Output = Result<rest::Page, E>>) -> Result<Cached<Arc<rest::Page>>, E> {
        if self.pages.get(&key).is_some_and(|page| page.is_expired()) {
            self.pages.remove(&key);
        }
        let load = async {
            if let Some(page) = self.shared_page(&key).await {
                metrics().shared_page_hits.increment(1);
                return Ok(Cached { value: Arc::new(page), expires_at: None });
            }
            metrics().pages_read.increment(1);
            let page = read.await?;
            let is_erasable = has_erasable_text(&page);
            if let Some(shared) = self.shared.as_ref().filter(|_| !is_erasable) {
                shared.put(&shared_key(&key), &to_msgpack(&page)).await;
            }
            Ok(Cached { value: Arc::new(page), expires_at: is_erasable.then(|| Instant::now() + ERASABLE_PAGE_LIFETIME) })
        };
        self.pages.get_or_insert_async(&key, load).await
    }

    async fn shared_page(&self, key: &PageKey) -> Option<rest::Page> {
        let page = rest::Page::from_msgpack(&self.shared.as_ref()?.get(&shared_key(key)).await?).ok()?;
        // Nodes of release 0.6.0 share such pages.
        (!has_erasable_text(&page)).then_some(page)
    }

    pub fn invalidate_pages(&self, room: RoomId) {
        self.pages.entries().retain(|key, _| key.0 != room);
        self.encoded.entries().retain(|(key, _), _| key.0 != room);
    }

    /// Like `page`, but returns the bytes, which are encoded once per format.
    pub async fn encoded<E>(
        &self,
        room: RoomId,
        view: &View,
        span: Span,
        format: Format,
        read: impl Future<Output = Result<rest::Page, E>>,
    ) -> Result<EncodedPage, E> {
        let key = ((room, view.head, span), format);
        if self.encoded.get(&key).is_some_and(|page| page.is_expired()) {
            self.encoded.remove(&key);
        }
        let encode = async {
            let Cached { value: page, expires_at } = self.page_entry(key.0, read).await?;
            let value = EncodedPage { room, to: page.to, head: page.head, format, bytes: format.encode(&*page) };
            Ok::<_, E>(Cached { value, expires_at })
        };
        Ok(self.encoded.get_or_insert_async(&key, encode).await?.value)
    }

    /// Returns the encoded page if both it and the user's membership are cached. `None` does not imply a denial.
    pub fn cached_page(&self, room: RoomId, view: &View, user: UserId, span: Span, format: Format) -> Option<EncodedPage> {
        self.cached_role(room, view, user)??;
        self.encoded.get(&((room, view.head, span), format)).filter(|page| !page.is_expired()).map(|page| page.value)
    }

    /// Returns the user's role, or `None` for a non-member. The membership is current, but the role may be out of date.
    pub async fn role<E>(
        &self,
        room: RoomId,
        view: &View,
        user: UserId,
        read: impl Future<Output = Result<Option<Role>, E>>,
    ) -> Result<Option<Role>, E> {
        if let Some(cached) = self.cached_role(room, view, user) {
            return Ok(cached);
        }
        let role = self.roles.get_or_insert_async(&(room, view.head, user), read).await?;
        // The head was read first, so this lookup says nothing about a removal above it.
        if let Some(removed) = view.removed.filter(|removed| role.is_some() && *removed <= view.head) {
            self.roles.insert((room, removed, user), role);
        }
        Ok(role)
    }

    /// Like `role`, but the role is that at the view's head.
    pub(super) async fn current_role<E>(
        &self,
        room: RoomId,
        view: &View,
        user: UserId,
        read: impl Future<Output = Result<Option<Role>, E>>,
    ) -> Result<Option<Role>, E> {
        self.roles.get_or_insert_async(&(room, view.head, user), read).await
    }

    pub(super) fn cached_role(&self, room: RoomId, view: &View, user: UserId) -> Option<Option<Role>> {
        let as_member = view.removed.and_then(|removed| self.roles.get(&(room, removed, user))).filter(Option::is_some);
        as_member.or_else(|| self.roles.get(&(room, view.head, user)))
    }

    /// Returns the room's view at `head`.
    pub async fn view<E>(&self, room: RoomId, head: u64, read: impl Future<Output = Result<Option<View>, E>>) -> Result<Option<View>, E> {
        self.views.get_or_insert_async(&(room, head), read).await
    }

    pub fn page_bytes(&self) -> u64 {
        self.pages.weight() + self.encoded.weight()
    }
}

/// Builds a page's key in the shared cache. Increment the version in the prefix when the page format changes.
fn shared_key((room, head, span): &PageKey) -> Vec<u8> {
    let numbers = [*head, span.from, span.to, span.focus].map(u64::to_be_bytes);
    let prefix: &[u8] = if span.is_current_only { b"current page 1" } else { b"page 1" };
    let form: &[u8] = if span.has_reactions { b"" } else { b" without reactions" };
    [prefix, form, &room.as_bytes()[..], numbers.as_flattened()].concat()
}

fn has_erasable_text(page: &rest::Page) -> bool {
    page.events.iter().chain(&page.marks).any(|event| event.redacted(Removal::Erasure).is_some())
}

fn page_bytes(_: &PageKey, cached: &Cached<Arc<rest::Page>>) -> usize {
    let page = &cached.value;
    size_of::<rest::Page>() + page.events.iter().chain(&page.marks).map(crate::journal::weight).sum::<usize>()
}
