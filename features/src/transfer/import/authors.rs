//! Decides which account stands for each author. A placeholder's id derives from the author's id in the source, never from a username.

use std::collections::{HashMap, HashSet};

use anyhow::{Context as _, bail, ensure};
use schema::UserId;
use schema::record::{ImportedAuthor, MappedAuthor, PasswordReset, User};
use store::{Expect, RecordsExt};
use unicode_normalization::UnicodeNormalization;

use super::ids;
use crate::mail::parse_address;
use crate::platform::rows;
use crate::transfer::context::Context;
use crate::transfer::model::Author;
use crate::transfer::read::mattermost;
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
    /// The integrations met so far, with the account that `map` gives all their speakers.
    integrations: HashMap<String, Option<UserId>>,
    declared: HashMap<String, Author>,
    resolved: HashMap<String, Option<UserId>>,
}

impl<'a> Authors<'a> {
    pub async fn new(cx: &'a Context, options: &Options) -> anyhow::Result<Self> {
        let mut mappings = HashMap::new();
        for line in hubbub_credentials::decode_text(options.map.as_bytes())?.lines() {
            match line.rsplit_once('=') {
                Some((author, username)) => _ = mappings.insert(author.trim().to_owned(), existing(cx, username).await?),
                None => ensure!(line.trim().is_empty(), "expected `author=username`, found {line:?}"),
            }
        }
        let (namespace, workspace, released_authors, reports, integrations, declared, resolved) = Default::default();
        Ok(Self {
            namespace,
            workspace,
            released_authors,
            reports,
            cx,
            dry_run: options.dry_run,
            mappings,
            integrations,
            declared,
            resolved,
        })
    }

    pub(crate) async fn declare(&mut self, author: Author) -> anyhow::Result<()> {
        if self.namespace.as_deref() == Some(mattermost::NAMESPACE) {
            Box::pin(self.refuse_namesake(&author)).await?;
        }
        if author.deactivated && !self.declared.contains_key(&author.key) && !self.dry_run {
            Box::pin(self.remove_invitee(self.own_id(&author.key))).await?;
        }
        self.declared.entry(author.key.clone()).or_insert(author);
        Ok(())
    }

    /// Mattermost identifies an author only by username, which another server may have given to another person. Sharing the account would
    /// open each one's direct messages to the other.
    async fn refuse_namesake(&self, author: &Author) -> anyhow::Result<()> {
        let Some(address) = author.email.as_deref().and_then(|address| parse_address(address).ok()) else { return Ok(()) };
        let user = self.own_id(&author.key);
        let earlier = rows::get::<ImportedAuthor>(&self.cx.host, ImportedAuthor::key_of(user)).await?.and_then(|stored| stored.email);
        let is_same = earlier.is_none_or(|earlier| earlier.eq_ignore_ascii_case(address.as_ref()));
        if is_same || self.mappings.get(&author.key) == Some(&user) {
            return Ok(());
        }
        let key = &author.key;
        let username = self.cx.accounts.by_id(user).await?.map(|account| account.name).unwrap_or_default();
        bail!(
            "an earlier import had an author {key:?} with another e-mail address. If this is the same person, add --map {key}={username}; \
             otherwise rename the user in Mattermost and export again"
        )
    }

    /// An earlier export may have listed the author as active. Their unused link stops working too.
    async fn remove_invitee(&self, user: UserId) -> anyhow::Result<()> {
        if rows::get::<ImportedAuthor>(&self.cx.host, ImportedAuthor::key_of(user)).await?.is_some() {
            self.cx.host.records().delete(PasswordReset::key_of(user)).await?;
            self.cx.host.records().delete(ImportedAuthor::key_of(user)).await?;
        }
        Ok(())
    }

    pub fn display<'k>(&'k self, key: &'k str) -> &'k str {
        self.declared.get(key).map_or(key, |author| if author.display.is_empty() { &author.name } else { &author.display })
    }

    /// The account that an import created for the author, if this run has used it.
    pub(crate) fn own_account(&self, key: &str) -> Option<UserId> {
        self.resolved.get(key).copied().flatten().filter(|user| *user == self.own_id(key))
    }

    pub(crate) fn unused_mappings(&self) -> impl Iterator<Item = &String> {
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
        // A name in full-width letters is the same author, unless an earlier import or a mapping says otherwise.
        let plain: String = key.nfkc().collect();
        let is_variant =
            self.namespace.is_none() && plain != key && !self.mappings.contains_key(key) && self.earlier(self.own_id(key)).await?.is_none();
        let user = self.resolve(if is_variant { &plain } else { key }).await?;
        self.resolved.insert(key.to_owned(), user);
        Ok(user)
    }

    async fn resolve(&mut self, key: &str) -> anyhow::Result<Option<UserId>> {
        if let Some(user) = self.resolved.get(key) {
            return Ok(*user);
        }
        let author =
            self.declared.get(key).cloned().unwrap_or_else(|| Author { invitable: self.namespace.is_none(), ..Author::new(key, key, "") });
        let (id, is_mapped) = self.choose(&author).await?;
        let account = self.ensure(id, &author).await?;
        let user = (!self.cx.host.is_erased(id).await?).then_some(id);
        let placeholder = !is_mapped && user.is_some() && self.cx.accounts.is_unclaimed(id).await?;
        // A remembered mapping can point to another author's placeholder. Plain names share theirs, but have no address.
        let is_own = self.namespace.is_none() || id == self.own_id(key);
        if placeholder && is_own && author.invitable && !self.dry_run {
            self.record_invitee(id, &author).await?;
        }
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

    /// The first address stays, so that another export with the same author id cannot redirect the invitation.
    async fn record_invitee(&self, user: UserId, author: &Author) -> anyhow::Result<()> {
        let email = author.email.as_deref().and_then(|address| parse_address(address).ok()).map(|address| address.to_string());
        let stored = rows::get::<ImportedAuthor>(&self.cx.host, ImportedAuthor::key_of(user)).await?;
        if stored.is_none_or(|stored| stored.email.is_none() && email.is_some()) {
            self.cx.host.records().store(&ImportedAuthor { user, email, ..ImportedAuthor::default() }, Expect::Any).await?;
        }
        Ok(())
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
        let own = self.own_id(&author.key);
        let records = self.cx.host.records();
        let earlier = self.earlier(own).await?;
        let inherited = self.inherited(author).await?;
        let (user, is_mapped) = match (earlier, self.mapping(author)?) {
            (Some(earlier), Some(wanted)) if earlier != wanted => {
                bail!("{:?} was already imported with another account; invite them to claim that one instead", author.name)
            }
            (Some(earlier), wanted) => return Ok((earlier, wanted.is_some())),
            (None, Some(wanted)) => (wanted, true),
            (None, None) if self.namespace.is_none() => (self.shared_placeholder(&author.key).await?.unwrap_or(own), false),
            (None, None) => (inherited.unwrap_or(own), false),
        };
        if user != own && !self.dry_run {
            records.store(&MappedAuthor { author: own, user }, Expect::Absent).await?;
        }
        Ok((user, is_mapped))
    }

    fn own_id(&self, key: &str) -> UserId {
        match &self.namespace {
            Some(namespace) => ids::author(namespace, key),
            None => ids::author(&format!("names:{}", self.workspace), &key.to_lowercase()),
        }
    }

    /// The account that an earlier import chose.
    async fn earlier(&self, own: UserId) -> anyhow::Result<Option<UserId>> {
        let stored = rows::get::<MappedAuthor>(&self.cx.host, MappedAuthor::key_of(own)).await?.map(|row| row.user);
        Ok(stored.or(self.cx.accounts.by_id(own).await?.map(|user| user.id)))
    }

    /// The integration's account, if it is this speaker's. Release 0.2.0 named or mapped it after the first speaker.
    async fn inherited(&mut self, author: &Author) -> anyhow::Result<Option<UserId>> {
        let Some(integration) = &author.integration else { return Ok(None) };
        let own = self.own_id(integration);
        let is_first = !self.integrations.contains_key(integration);
        if is_first {
            let mapped = if self.declared.contains_key(integration) { None } else { self.mappings.remove(integration) };
            self.integrations.insert(integration.clone(), mapped);
        }
        let Some(earlier) = self.earlier(own).await? else { return Ok(self.integrations[integration]) };
        let is_named = self.cx.accounts.by_id(earlier).await?.is_some_and(|user| user.display == author.name || user.name == author.name);
        let is_mapped = earlier != own && is_first && !self.declared.contains_key(integration);
        Ok(self.integrations[integration].or((is_named || is_mapped || self.cx.host.is_erased(earlier).await?).then_some(earlier)))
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
