//! Decides which account stands for each author. A placeholder's id derives from the author's id in the source, never from a username.

use std::collections::{HashMap, HashSet};

use anyhow::{Context as _, bail, ensure};
use schema::UserId;
use schema::record::{MappedAuthor, User};
use store::{Expect, RecordsExt};

use super::ids;
use crate::transfer::context::Context;
use crate::transfer::model::Author;
use crate::transfer::report::{AuthorReport, Options};

pub struct Authors<'a> {
    pub namespace: Option<String>,
    /// What tells authors apart who have only a name: the workspace, and the authors that release 0.1.0 imported into the room.
    pub workspace: String,
    pub released_authors: HashSet<UserId>,
    pub reports: Vec<AuthorReport>,
    cx: &'a Context,
    dry_run: bool,
    /// The entries of `map` that no author has used yet.
    mappings: HashMap<String, UserId>,
    declared: HashMap<String, Author>,
    resolved: HashMap<String, Option<UserId>>,
}

impl<'a> Authors<'a> {
    pub async fn new(cx: &'a Context, options: &Options) -> anyhow::Result<Self> {
        let mut mappings = HashMap::new();
        for line in options.map.trim_start_matches('\u{feff}').lines() {
            match line.rsplit_once('=') {
                Some((author, username)) => _ = mappings.insert(author.trim().to_owned(), existing(cx, username).await?),
                None => ensure!(line.trim().is_empty(), "expected `author=username`, found {line:?}"),
            }
        }
        let (namespace, workspace, released_authors, reports, declared, resolved) = Default::default();
        Ok(Self { namespace, workspace, released_authors, reports, cx, dry_run: options.dry_run, mappings, declared, resolved })
    }

    pub fn declare(&mut self, author: Author) {
        self.declared.entry(author.key.clone()).or_insert(author);
    }

    pub fn display<'k>(&'k self, key: &'k str) -> &'k str {
        self.declared.get(key).map_or(key, |author| if author.display.is_empty() { &author.name } else { &author.display })
    }

    pub fn unused_mappings(&self) -> impl Iterator<Item = &String> {
        self.mappings.keys()
    }

    /// Whether `<@key>` mentions an author.
    pub fn is_mention(&self, key: &str) -> bool {
        let is_name = key.starts_with(char::is_alphanumeric) && key.chars().all(|c| c.is_alphanumeric() || "._-".contains(c));
        self.declared.contains_key(key) || self.namespace.is_none() && is_name && key.len() <= 32 && !matches!(key, "here" | "channel")
    }

    /// `None` if the author's account was erased.
    pub async fn account(&mut self, key: &str) -> anyhow::Result<Option<UserId>> {
        if let Some(user) = self.resolved.get(key) {
            return Ok(*user);
        }
        let author = self.declared.get(key).cloned().unwrap_or_else(|| Author { key: key.into(), name: key.into(), ..Author::default() });
        let (id, is_mapped) = self.choose(&author).await?;
        let account = self.ensure(id, &author).await?;
        let user = (!self.cx.host.is_erased(id).await?).then_some(id);
        let placeholder = !is_mapped && user.is_some() && self.cx.accounts.is_unclaimed(id).await?;
        self.reports.push(AuthorReport {
            key: author.key,
            name: author.name,
            user: id,
            username: account.map(|user| user.name),
            placeholder,
        });
        self.resolved.insert(key.to_owned(), user);
        Ok(user)
    }

    /// The placeholder that owns a workspace when the import names no owner.
    pub async fn importer(&self) -> anyhow::Result<UserId> {
        let id = ids::author("owner", "");
        self.ensure(id, &Author { name: "importer".into(), ..Author::default() }).await?;
        Ok(id)
    }

    async fn ensure(&self, id: UserId, author: &Author) -> anyhow::Result<Option<User>> {
        match self.cx.accounts.by_id(id).await? {
            None if !self.dry_run => self.cx.accounts.add_placeholder(id, &author.name, &author.display).await.map(Some),
            account => Ok(account),
        }
    }

    /// The account's id, and whether it was mapped. A mapping is permanent, since messages cannot change their author.
    async fn choose(&mut self, author: &Author) -> anyhow::Result<(UserId, bool)> {
        let own = match &self.namespace {
            Some(namespace) => ids::author(namespace, &author.key),
            None => ids::author(&format!("names:{}", self.workspace), &author.key.to_lowercase()),
        };
        let records = self.cx.host.records();
        let stored = records.fetch::<MappedAuthor>(MappedAuthor::key_of(own)).await?.map(|(row, _)| row.user);
        let earlier = stored.or(self.cx.accounts.by_id(own).await?.map(|user| user.id));
        let (user, is_mapped) = match (earlier, self.mapping(author)?) {
            (Some(earlier), Some(wanted)) if earlier != wanted => {
                bail!("{:?} was already imported with another account; invite them to claim that one instead", author.name)
            }
            (Some(earlier), wanted) => return Ok((earlier, wanted.is_some())),
            (None, Some(wanted)) => (wanted, true),
            (None, None) if self.namespace.is_none() => (self.shared_placeholder(&author.key).await?.unwrap_or(own), false),
            (None, None) => (own, false),
        };
        if user != own && !self.dry_run {
            records.store(&MappedAuthor { author: own, user }, Expect::Absent).await?;
        }
        Ok((user, is_mapped))
    }

    fn mapping(&mut self, author: &Author) -> anyhow::Result<Option<UserId>> {
        if let Some(user) = self.mappings.remove(&author.key) {
            return Ok(Some(user));
        }
        let user = self.mappings.remove(&author.name);
        let is_ambiguous = user.is_some() && self.declared.values().any(|other| other.name == author.name && other.key != author.key);
        ensure!(!is_ambiguous, "several authors are named {:?}; map one by id, such as {}", author.name, author.key);
        Ok(user)
    }

    /// A plain name reuses the account that release 0.1.0 made for it in this room, or an unclaimed placeholder of another workspace.
    async fn shared_placeholder(&self, name: &str) -> anyhow::Result<Option<UserId>> {
        let accounts = &self.cx.accounts;
        for candidate in [format!("{name}.imported"), name.to_owned()] {
            if let Some(User { id, .. }) = accounts.by_name(&candidate).await?
                && self.released_authors.contains(&id)
            {
                return Ok(Some(id));
            }
        }
        let shared = ids::author("names", &name.to_lowercase());
        Ok(accounts.is_unclaimed(shared).await?.then_some(shared))
    }
}

pub async fn existing(cx: &Context, username: &str) -> anyhow::Result<UserId> {
    let username = username.trim().trim_start_matches('@');
    Ok(cx.accounts.by_name(username).await?.with_context(|| format!("there is no user named {username:?}"))?.id)
}
