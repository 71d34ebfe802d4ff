//! Tracks which migrations of `schema/cql` a keyspace has, and applies the missing ones. A node only reads this state.

use std::time::Duration;

use schema::cql::{MIGRATIONS, additive_tables, create_table, table_name};
use scylla::client::session::Session;
use scylla::errors::{DbError, ExecutionError, RequestAttemptError};
use scylla::statement::Statement;
use tokio::time::Instant;

use super::connect::{CqlConfig, conditional_profile};
use super::data_center::{addresses, connect};
use super::keyspace::{self, explain_tablets};
use super::reply::{decode_error, refusal, to_store_error};
use crate::Error;

const TABLE: &str = "schema_migrations";
/// Records additive migrations. Nodes of the base feature level never read it, and later ones ignore the rows they do not know.
const ADDITIONS: &str = "schema_additions";
/// An additive migration's number is this plus its table's number.
const ADDITIVE_FROM: u32 = 1_000;
/// The claim of a process that died during a migration expires after this many seconds.
const CLAIM_SECONDS: i32 = 300;
const CLAIM_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// A migration, and the table that records it.
struct Step {
    log: &'static str,
    number: u32,
    name: &'static str,
    statements: Vec<String>,
}

fn steps(qualified: impl Fn(&str) -> String) -> Vec<Step> {
    let numbered = MIGRATIONS.iter().map(|migration| Step {
        log: TABLE,
        number: migration.number,
        name: migration.name,
        statements: migration.statements(&qualified).collect(),
    });
    let additive = additive_tables().map(|table| Step {
        log: ADDITIONS,
        number: ADDITIVE_FROM + table as u32,
        name: table.name(),
        statements: vec![create_table(table, &qualified(&table_name(table)))],
    });
    numbered.chain(additive).collect()
}

/// A keyspace's applied migrations, compared with those that this release knows.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SchemaState {
    /// Numbers and names of the applied migrations, in order.
    pub done: Vec<(u32, String)>,
    /// The migrations that `migrate` would apply.
    pub missing: Vec<&'static str>,
    /// Migrations applied by a newer release.
    pub unknown: Vec<String>,
}

impl SchemaState {
    fn new(mut done: Vec<(u32, String)>) -> Self {
        done.sort_unstable();
        let is_missing = |migration: &&Step| !done.iter().any(|(number, _)| *number == migration.number);
        let missing = steps(str::to_owned).iter().filter(is_missing).map(|migration| migration.name).collect();
        let is_known = |number: u32| number >= ADDITIVE_FROM || MIGRATIONS.iter().any(|migration| migration.number == number);
        let unknown = done.iter().filter(|(number, _)| !is_known(*number)).map(|(_, name)| name.clone()).collect();
        Self { done, missing, unknown }
    }

    /// Errors: `Unusable`, with a message that says whether the keyspace or this release is too old.
    pub(crate) fn ensure_current(&self, keyspace: &str) -> Result<(), Error> {
        if !self.unknown.is_empty() {
            let newer = self.unknown.join(", ");
            return Err(Error::Unusable(format!("keyspace \"{keyspace}\" was migrated by a newer hubbub ({newer}); run that version")));
        }
        if self.done.is_empty() {
            return Err(Error::Unusable(format!(
                "keyspace \"{keyspace}\" does not exist or has no hubbub tables; check cql.keyspace, or run `hubbub schema \
                 migrate` for a new installation"
            )));
        }
        if !self.missing.is_empty() {
            let missing = self.missing.join(", ");
            return Err(Error::Unusable(format!("keyspace \"{keyspace}\" is missing {missing}; run `hubbub schema migrate`")));
        }
        Ok(())
    }
}

pub async fn schema_state(config: &CqlConfig) -> Result<SchemaState, Error> {
    let (session, config) = connect(config).await?;
    read(&session, &config).await
}

/// Returns whether the keyspace refuses nodes of the base feature level.
pub(crate) async fn ensure_current(session: &Session, config: &CqlConfig) -> Result<bool, Error> {
    let state = read(session, config).await?;
    state.ensure_current(&config.keyspace)?;
    Ok(state.done.iter().any(|(number, _)| *number == ADDITIVE_FROM))
}

/// Creates the keyspace with the given replication factor if it is absent, and applies missing migrations. Several processes may call this
/// concurrently. Returns the names of the migrations that this call applied.
pub async fn migrate(config: &CqlConfig, replication: u16) -> Result<Vec<&'static str>, Error> {
    let (session, ref config) = connect(config).await?;
    super::inspect::findings(&session, config).await.require_durable(config)?;
    // Even with IF NOT EXISTS, creating a keyspace needs a permission on all keyspaces.
    if super::inspect::replication(&session, &config.keyspace).await.is_empty() {
        ensure_enough_nodes(replication, addresses(&session, &config.data_center).len(), &config.data_center)?;
        keyspace::create(&session, config, replication).await?;
    }
    let definition = "(number int PRIMARY KEY, name text, done boolean) WITH comment = 'which files of schema/cql this keyspace has seen'";
    for log in [TABLE, ADDITIONS] {
        run(&session, &format!("CREATE TABLE IF NOT EXISTS {} {definition}", config.table(log))).await?;
    }
    let missing = read(&session, config).await?.missing;
    let mut done = Vec::new();
    for migration in &steps(|table| config.table(table)) {
        if missing.contains(&migration.name) && claim(&session, config, migration).await.map_err(explain_tablets)? {
            for statement in &migration.statements {
                run(&session, statement).await?;
            }
            finish(&session, config, migration).await?;
            done.push(migration.name);
        }
    }
    Ok(done)
}

/// The database would create a keyspace that it cannot use, and a later run would keep that keyspace.
fn ensure_enough_nodes(replication: u16, nodes: usize, data_center: &str) -> Result<(), Error> {
    if usize::from(replication) <= nodes {
        return Ok(());
    }
    Err(Error::Unusable(format!(
        "replication factor {replication} needs as many database nodes, but data centre \"{data_center}\" has {nodes}; add nodes, or \
         pass --replication {nodes}"
    )))
}

/// Records a migration that nodes of the base feature level do not know. They then refuse to start and print its name.
pub async fn refuse_base_level(session: &Session, config: &CqlConfig) -> Result<(), Error> {
    let text = format!("INSERT INTO {} (number, name, done) VALUES (?, 'feature level 1', true) IF NOT EXISTS", config.table(TABLE));
    session.query_unpaged(conditional_statement(config, &text), (ADDITIVE_FROM as i32,)).await.map_err(to_store_error).map(drop)
}

pub async fn read(session: &Session, config: &CqlConfig) -> Result<SchemaState, Error> {
    Ok(SchemaState::new([read_log(session, config, TABLE).await?, read_log(session, config, ADDITIONS).await?].concat()))
}

async fn read_log(session: &Session, config: &CqlConfig, log: &str) -> Result<Vec<(u32, String)>, Error> {
    let result = session.query_unpaged(format!("SELECT number, name, done FROM {}", config.table(log)), ()).await;
    let rows = match result {
        Ok(result) => result.into_rows_result().map_err(|error| decode_error(&error))?,
        // The table or the keyspace does not exist yet.
        Err(ExecutionError::LastAttemptError(RequestAttemptError::DbError(DbError::Invalid, _))) => return Ok(Vec::new()),
        Err(ExecutionError::LastAttemptError(RequestAttemptError::DbError(DbError::Unauthorized, reason))) => {
            return Err(Error::Unusable(format!("{reason}; grant SELECT and MODIFY on keyspace \"{}\" to cql.user", config.keyspace)));
        }
        Err(error) => return Err(to_store_error(error)),
    };
    let rows = rows.rows::<(i32, Option<String>, Option<bool>)>().map_err(|error| decode_error(&error))?;
    let done = rows.filter_map(Result::ok).filter(|(_, _, done)| *done == Some(true));
    Ok(done.map(|(number, name, _)| (number as u32, name.unwrap_or_default())).collect())
}

/// Returns `true` if this process must apply the migration. Waits while another process holds the claim.
async fn claim(session: &Session, config: &CqlConfig, migration: &Step) -> Result<bool, Error> {
    let deadline = Instant::now() + Duration::from_secs(2 * CLAIM_SECONDS as u64);
    while Instant::now() < deadline {
        let table = config.table(migration.log);
        let text = format!("INSERT INTO {table} (number, name, done) VALUES (?, ?, false) IF NOT EXISTS USING TTL ?");
        let statement = conditional_statement(config, &text);
        let values = (migration.number as i32, migration.name, CLAIM_SECONDS);
        match refusal(session.query_unpaged(statement, values).await.map_err(to_store_error)?)? {
            None => return Ok(true),
            Some(refusal) if refusal.is_set("done") => return Ok(false),
            Some(_) => tokio::time::sleep(CLAIM_POLL_INTERVAL).await,
        }
    }
    Err(Error::Unusable(format!("another process has been running migration \"{}\" for ten minutes; check that process", migration.name)))
}

async fn finish(session: &Session, config: &CqlConfig, migration: &Step) -> Result<(), Error> {
    // This write has no TTL, so the row becomes permanent.
    let text = format!("UPDATE {} SET name = ?, done = true WHERE number = ? IF EXISTS", config.table(migration.log));
    let statement = conditional_statement(config, &text);
    let values = (migration.name, migration.number as i32);
    match refusal(session.query_unpaged(statement, values).await.map_err(to_store_error)?)? {
        None => Ok(()),
        Some(_) => Err(Error::Unusable(format!("migration \"{}\" timed out; run it again", migration.name))),
    }
}

fn conditional_statement(config: &CqlConfig, text: &str) -> Statement {
    let mut statement = Statement::new(text);
    statement.set_execution_profile_handle(Some(conditional_profile(config)));
    statement
}

/// The driver waits for schema agreement between all nodes.
pub async fn run(session: &Session, statement: &str) -> Result<(), Error> {
    let mut statement = Statement::new(statement);
    // Dropping a keyspace removes every table in one statement.
    statement.set_request_timeout(Some(Duration::from_secs(180)));
    session.query_unpaged(statement, ()).await.map_err(to_store_error).map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replication_factor_may_not_exceed_the_nodes() {
        assert_eq!(ensure_enough_nodes(3, 3, "east"), Ok(()));
        assert!(ensure_enough_nodes(3, 1, "east").unwrap_err().to_string().ends_with("pass --replication 1"));
    }

    #[test]
    fn older_or_newer_keyspace_is_rejected_with_instructions() {
        let all: Vec<_> = steps(str::to_owned).iter().map(|migration| (migration.number, migration.name.to_owned())).collect();
        assert_eq!(SchemaState::new(all.clone()).ensure_current("chat"), Ok(()));
        let with_unknown_addition = [all.clone(), vec![(ADDITIVE_FROM + 255, "Polls".into())]].concat();
        assert_eq!(SchemaState::new(with_unknown_addition).ensure_current("chat"), Ok(()));
        assert_eq!(SchemaState::new(all[..MIGRATIONS.len()].to_vec()).missing[0], "FeedCursors");
        let behind = SchemaState::new([&all[..1], &all[MIGRATIONS.len()..]].concat()).ensure_current("chat").unwrap_err().to_string();
        assert_eq!(behind, "keyspace \"chat\" is missing records, active_users, removals; run `hubbub schema migrate`");
        let none = SchemaState::new(Vec::new()).ensure_current("caht").unwrap_err().to_string();
        assert!(none.starts_with("keyspace \"caht\" does not exist") && none.contains("check cql.keyspace"), "{none}");
        let ahead = SchemaState::new([all, vec![(99, "polls".into())]].concat()).ensure_current("chat").unwrap_err().to_string();
        assert_eq!(ahead, "keyspace \"chat\" was migrated by a newer hubbub (polls); run that version");
    }
}
