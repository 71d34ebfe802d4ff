//! Reads across the partitions of a table. Page markers do not cover every deletion, so Cassandra may abort such a read at its tombstone
//! limit. The rest of the range is then split: by token, and within one token by sort key.

use std::ops::ControlFlow;

use bytes::Bytes;
use futures_util::{StreamExt, stream};
use schema::cql::table_name;
use schema::record::{Key, Mode, Table};
use scylla::response::{PagingState, PagingStateResponse};
use scylla::statement::prepared::PreparedStatement;
use scylla::value::CqlValue;

use super::Cql;
use super::records::row;
use super::reply::{is_tombstone_overflow, root_message};
use super::request_keys::logical;
use super::scan::{midpoint, successor};
use crate::records::RowPages;
use crate::{Error, Row, retry_bulk};

/// Rows per page. The largest rows have 64 KiB.
const PAGE_ROWS: usize = 500;
/// The token ranges that `concurrent_pages` reads at the same time.
const CONCURRENT_RANGES: i128 = 16;

/// A token, a partition key, a sort key, a value, and its stamp or version.
type RawRow = (i64, Bytes, Bytes, Option<Bytes>, Option<i64>);

/// A row's place in the order of a scan.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Position {
    token: i64,
    partition: Bytes,
    sort: Bytes,
}

/// The rows with a token in `first..=last` and a sort key in `from..to`. An empty `to` has no end.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Part {
    first: i64,
    last: i64,
    from: Bytes,
    to: Bytes,
    /// The rows up to here were already returned.
    read: Option<Position>,
}

impl Part {
    fn tokens(first: i64, last: i64) -> Self {
        Self { first, last, from: Bytes::new(), to: Bytes::new(), read: None }
    }

    /// Returns two parts, in order, that cover the unread rows. The split is right after the last read row if possible, because a part
    /// is read from its start.
    fn split(&self) -> Option<[Self; 2]> {
        let read = self.read.as_ref().filter(|read| read.token >= self.first);
        let first = read.map_or(self.first, |read| read.token);
        let unread = Self { first, ..self.clone() };
        if first < self.last {
            let middle = if read.is_some() { first } else { middle_token(first, self.last) };
            return Some([Self { last: middle, ..unread.clone() }, Self { first: middle + 1, ..unread }]);
        }
        let is_inside = |sort: &Bytes| self.from < *sort && (self.to.is_empty() || *sort < self.to);
        let next = read.map(|read| successor(&read.sort)).filter(is_inside);
        let middle = next.or_else(|| midpoint(&self.from, &self.to))?;
        Some([Self { to: middle.clone(), ..unread.clone() }, Self { from: middle, ..unread }])
    }

    /// Notes that a row was read. Returns `false` if it had been read before a split.
    fn advance(&mut self, position: Position) -> bool {
        let is_new = self.read.as_ref().is_none_or(|read| *read < position);
        if is_new {
            self.read = Some(position);
        }
        is_new
    }

    /// The `WHERE` clause and its values.
    fn condition(&self) -> (String, Vec<CqlValue>) {
        let mut text = TOKEN_RANGE.to_owned();
        let mut values = vec![CqlValue::BigInt(self.first), CqlValue::BigInt(self.last)];
        for (operator, bound) in [(">=", &self.from), ("<", &self.to)] {
            if !bound.is_empty() {
                text.push_str(&format!(" AND sort_key {operator} ?"));
                values.push(CqlValue::Blob(bound.to_vec()));
            }
        }
        // The database demands this without a partition key, although it reads only that slice of each partition.
        if text != TOKEN_RANGE {
            text.push_str(" ALLOW FILTERING");
        }
        (text, values)
    }
}

const TOKEN_RANGE: &str = "token(partition_key) >= ? AND token(partition_key) <= ?";

/// Rounds down, so that the result is below `last`.
fn middle_token(first: i64, last: i64) -> i64 {
    ((i128::from(first) + i128::from(last)) >> 1) as i64
}

/// Reads each row of a table once: partitions in token order, and their rows in ascending order. It is not a snapshot.
pub(super) struct TableScan<'a> {
    cql: &'a Cql,
    table: Table,
    /// The last one is being read.
    pending: Vec<Part>,
    paging: PagingState,
    /// The statement for the current part, and its condition.
    prepared: Option<(String, PreparedStatement)>,
}

impl<'a> TableScan<'a> {
    pub fn new(cql: &'a Cql, table: Table) -> Self {
        // No key has the lowest token, and as an upper bound it would mean the end of the ring.
        Self::of_tokens(cql, table, i64::MIN + 1, i64::MAX)
    }

    pub(crate) fn of_tokens(cql: &'a Cql, table: Table, first: i64, last: i64) -> Self {
        Self { cql, table, pending: vec![Part::tokens(first, last)], paging: PagingState::start(), prepared: None }
    }

    /// Returns some rows with their stored keys (see `request_keys::logical`), or `None` at the end. Failed reads are retried.
    pub async fn next_page(&mut self) -> Result<Option<Vec<Row>>, Error> {
        let table = self.table;
        while let Some(mut part) = self.pending.pop() {
            let Some((found, next)) = self.read(&part).await? else {
                let [low, high] = part.split().ok_or_else(|| too_many_tombstones(table))?;
                self.pending.extend([high, low]);
                continue;
            };
            let mut rows = Vec::new();
            for (token, partition, sort, value, stamp) in found {
                if part.advance(Position { token, partition: partition.clone(), sort: sort.clone() }) {
                    rows.extend(row(Key { table, partition, sort }, (value, stamp)));
                }
            }
            if let ControlFlow::Continue(paging) = next.into_paging_control_flow() {
                self.paging = paging;
                self.pending.push(part);
            }
            if !rows.is_empty() {
                return Ok(Some(rows));
            }
        }
        Ok(None)
    }

    fn into_pages(self) -> RowPages<'a> {
        Box::pin(stream::try_unfold(self, |mut scan| async move {
            let Some(stored) = scan.next_page().await? else { return Ok(None) };
            let rows: Vec<Row> = stored.into_iter().map(|row| Row { key: logical(row.key), ..row }).collect();
            Ok::<_, Error>(Some((rows, scan)))
        }))
    }

    /// Returns `None` if the page has too many tombstones. Resets the paging state.
    async fn read(&mut self, part: &Part) -> Result<Option<(Vec<RawRow>, PagingStateResponse)>, Error> {
        let cql = self.cql;
        let table = self.table;
        let paging = std::mem::replace(&mut self.paging, PagingState::start());
        let (condition, values) = part.condition();
        let statement = match self.prepared.take() {
            Some((prepared_for, statement)) if prepared_for == condition => statement,
            _ => retry_bulk(|| cql.prepare_rows(table, &condition)).await?,
        };
        let page = retry_bulk(|| cql.rows_page(&statement, &values, paging.clone())).await;
        self.prepared = Some((condition, statement));
        page
    }
}

impl Cql {
    /// The rows have their logical keys.
    pub(super) fn concurrent_pages(&self, table: Table) -> RowPages<'_> {
        let bound = |index: i128| (i128::from(i64::MIN) + index * i128::from(u64::MAX) / CONCURRENT_RANGES) as i64;
        let scans = (0..CONCURRENT_RANGES).map(|index| TableScan::of_tokens(self, table, bound(index) + 1, bound(index + 1)));
        stream::select_all(scans.map(TableScan::into_pages)).boxed()
    }

    /// In token order.
    pub(super) async fn list_partitions(&self, after: Key, limit: usize) -> Result<Vec<Key>, Error> {
        let table = after.table;
        let limit = limit.clamp(1, self.statements.paging.rows);
        let found = if after.partition.is_empty() {
            let statement = self.prepare_partitions(table, "", limit).await?;
            self.select::<(Bytes,)>(&statement, ()).await
        } else {
            let statement = self.prepare_partitions(table, " WHERE token(partition_key) > token(?)", limit).await?;
            self.select::<(Bytes,)>(&statement, (&after.partition,)).await
        };
        let found = match found {
            Err(error) if is_tombstone_overflow(&error) => Box::pin(self.partitions_among_tombstones(after, limit)).await?,
            found => found?,
        };
        Ok(found.into_iter().map(|(partition,)| Key { table, partition, sort: Bytes::new() }).collect())
    }

    /// The database lists a partition by finding its first live row, so it crosses all tombstones before that row.
    async fn partitions_among_tombstones(&self, after: Key, limit: usize) -> Result<Vec<(Bytes,)>, Error> {
        let table = after.table;
        let Some(start) = self.token(&after).await?.checked_add(1) else { return Ok(Vec::new()) };
        let statement = self.prepare_partitions(table, &format!(" WHERE {TOKEN_RANGE}"), limit).await?;
        let mut pending = vec![(start, i64::MAX)];
        while let Some((first, last)) = pending.pop() {
            let found = match self.select::<(Bytes,)>(&statement, (first, last)).await {
                Err(error) if is_tombstone_overflow(&error) && first < last => {
                    let middle = middle_token(first, last);
                    pending.extend([(middle + 1, last), (first, middle)]);
                    continue;
                }
                Err(error) if is_tombstone_overflow(&error) => {
                    let rows = TableScan::of_tokens(self, table, first, last).next_page().await?;
                    rows.into_iter().flatten().take(1).map(|row| (row.key.partition,)).collect()
                }
                found => found?,
            };
            if !found.is_empty() {
                return Ok(found);
            }
        }
        Ok(Vec::new())
    }

    /// An empty partition key precedes all others.
    async fn token(&self, key: &Key) -> Result<i64, Error> {
        if key.partition.is_empty() {
            return Ok(i64::MIN);
        }
        let statement = self.table(key.table).await?.scan(false, false);
        let token = statement.calculate_token(&(&key.partition, &key.sort, 1_i32)).ok().flatten();
        token.map(|token| token.value()).ok_or_else(|| too_many_tombstones(key.table))
    }

    async fn rows_page(
        &self,
        statement: &PreparedStatement,
        values: &[CqlValue],
        paging: PagingState,
    ) -> Result<Option<(Vec<RawRow>, PagingStateResponse)>, Error> {
        match self.select_page(statement, values, paging).await {
            Err(error) if is_tombstone_overflow(&error) => Ok(None),
            page => page.map(Some),
        }
    }

    async fn prepare_rows(&self, table: Table, condition: &str) -> Result<PreparedStatement, Error> {
        let stamp = if table.mode() == Mode::Conditional { "version" } else { "WRITETIME(value)" };
        let name = self.config.table(&table_name(table));
        let text = format!("SELECT token(partition_key), partition_key, sort_key, value, {stamp} FROM {name} WHERE {condition}");
        let mut statement = self.prepare_read(text).await?;
        statement.set_page_size(PAGE_ROWS.min(self.statements.paging.rows) as i32);
        Ok(statement)
    }

    async fn prepare_partitions(&self, table: Table, filter: &str, limit: usize) -> Result<PreparedStatement, Error> {
        let name = self.config.table(&table_name(table));
        self.prepare_read(format!("SELECT DISTINCT partition_key FROM {name}{filter} LIMIT {limit}")).await
    }

    /// Reads across partitions are rare, so they are prepared on demand.
    pub(super) async fn prepare_read(&self, text: String) -> Result<PreparedStatement, Error> {
        let mut statement = self.link.session().prepare(text).await.map_err(|error| Error::Unknown(root_message(&error)))?;
        statement.set_is_idempotent(true);
        Ok(statement)
    }
}

fn too_many_tombstones(table: Table) -> Error {
    let name = table_name(table);
    Error::Unusable(format!("table {name} has too many adjacent tombstones; raise tombstone_failure_threshold until they are compacted"))
}

#[cfg(test)]
mod tests {
    use super::*;

    const TOMBSTONES_MAX: usize = 5;

    /// Drives `Part` as `TableScan` does, over sorted rows that are live or deleted. Returns the rows and the number of aborted reads.
    fn scan(table: &[(Position, bool)]) -> (Vec<Position>, usize) {
        let mut pending = vec![Part::tokens(i64::MIN + 1, i64::MAX)];
        let mut rows = Vec::new();
        let mut aborted = 0;
        while let Some(mut part) = pending.pop() {
            let Part { first, last, from, to, .. } = part.clone();
            let is_inside = |row: &Position| (first..=last).contains(&row.token) && from <= row.sort && (to.is_empty() || row.sort < to);
            let mut tombstones = 0;
            for (position, is_live) in table.iter().filter(|(position, _)| is_inside(position)) {
                tombstones = if *is_live { 0 } else { tombstones + 1 };
                if tombstones > TOMBSTONES_MAX {
                    let [low, high] = part.split().unwrap();
                    pending.extend([high, low]);
                    aborted += 1;
                    break;
                }
                if *is_live && part.advance(position.clone()) {
                    rows.push(position.clone());
                }
            }
        }
        (rows, aborted)
    }

    fn partition(token: i64, name: &'static str, is_live: impl Fn(u8) -> bool) -> Vec<(Position, bool)> {
        (0..40).map(|number| (Position { token, partition: name.into(), sort: vec![b'k', number].into() }, is_live(number))).collect()
    }

    #[test]
    fn every_live_row_is_read_once_wherever_the_tombstones_are() {
        let table = [
            partition(i64::MIN + 1, "first", |number| number > 30),
            partition(-2, "dead", |_| false),
            partition(-1, "gaps", |number| number % 10 == 0),
            partition(7, "same token 1", |number| !(5..30).contains(&number)),
            partition(7, "same token 2", |number| !(10..35).contains(&number)),
            partition(i64::MAX, "last", |number| number < 3),
        ]
        .concat();
        let live: Vec<Position> = table.iter().filter(|(_, is_live)| *is_live).map(|(position, _)| position.clone()).collect();
        let (mut rows, _) = scan(&table);
        rows.sort();
        assert_eq!(rows, live);
    }

    #[test]
    fn tombstones_after_a_live_row_need_no_search_for_their_token() {
        let (rows, aborted) = scan(&partition(7, "names", |number| number == 0 || number > 8));
        assert_eq!(rows.len(), 32);
        assert!(rows.is_sorted());
        assert!(aborted < 32, "{aborted} aborted reads");
    }

    #[test]
    fn only_a_slice_of_a_partition_needs_filtering() {
        let whole = Part::tokens(1, 1);
        assert_eq!(whole.condition().0, TOKEN_RANGE);
        let [low, high] = whole.split().unwrap();
        assert_eq!(low.condition().0, format!("{TOKEN_RANGE} AND sort_key < ? ALLOW FILTERING"));
        assert_eq!(high.condition().0, format!("{TOKEN_RANGE} AND sort_key >= ? ALLOW FILTERING"));
    }
}
