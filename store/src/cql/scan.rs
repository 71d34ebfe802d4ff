//! Range reads, as a series of statements that each cross a bounded number of tombstones.

use bytes::Bytes;
use schema::record::Key;

use super::Cql;
use super::records::row;
use super::reply::is_tombstone_overflow;
use crate::op::fits;
use crate::{Error, Range, Row};

/// Leading key bytes that a range can be split by.
const SPLIT_BYTES: usize = 32;

/// A sort key, its value, and its stamp or version.
type RawRow = (Bytes, Option<Bytes>, Option<i64>);

impl Cql {
    pub(super) async fn scan_rows(&self, range: Range) -> Result<Vec<Row>, Error> {
        let Range { partition, from, to, limit, newest_first } = range;
        let first = Key { sort: from.clone(), ..partition.clone() };
        if limit == 0 || !fits(&first) {
            return Ok(Vec::new());
        }
        if to == successor(&from) {
            return Ok(self.get_row(first).await?.into_iter().collect());
        }
        let page_max = self.statements.paging.rows;
        let mut rows = Vec::new();
        let mut pending = vec![(from, to)];
        let mut page = limit.min(page_max);
        while rows.len() < limit {
            let Some((from, to)) = pending.pop() else { break };
            let part = Range { partition: partition.clone(), from: from.clone(), to: to.clone(), limit: page, newest_first };
            let found = match self.scan_page(part).await {
                // Deletions by older releases have no page markers.
                Err(error) if is_tombstone_overflow(&error) => {
                    let middle = midpoint(&from, &to).ok_or(error)?;
                    let low = (from, middle.clone());
                    let high = (middle, to);
                    pending.extend(if newest_first { [low, high] } else { [high, low] });
                    continue;
                }
                found => found?,
            };
            match found.get(page - 1) {
                Some((last, ..)) if !newest_first => pending.push((successor(last), to)),
                Some((last, ..)) if *last > from => pending.push((from, last.clone())),
                _ => {}
            }
            rows.extend(found.into_iter().filter_map(|(sort, value, stamp)| row(Key { sort, ..partition.clone() }, (value, stamp))));
            page = (page * 4).min(page_max);
        }
        rows.truncate(limit);
        Ok(rows)
    }

    async fn scan_page(&self, range: Range) -> Result<Vec<RawRow>, Error> {
        let Range { partition: Key { table, partition, .. }, from, to, limit, newest_first } = range;
        let statement = self.table(table).await?.scan(newest_first, !to.is_empty());
        if to.is_empty() {
            self.select(statement, (partition, from, limit as i32)).await
        } else if from < to {
            self.select(statement, (partition, from, to, limit as i32)).await
        } else {
            Ok(Vec::new())
        }
    }
}

pub fn successor(sort: &[u8]) -> Bytes {
    [sort, &[0]].concat().into()
}

/// The mean of two keys read as base-256 fractions, if it lies strictly between them. An empty `to` has no end.
pub fn midpoint(from: &[u8], to: &[u8]) -> Option<Bytes> {
    let digit = |key: &[u8], at: usize| u16::from(key.get(at).copied().unwrap_or(0));
    let mut middle = vec![0_u8; SPLIT_BYTES];
    let mut carry = 0_u16;
    for (at, byte) in middle.iter_mut().enumerate().rev() {
        let sum = digit(from, at) + carry + if to.is_empty() { 255 } else { digit(to, at) };
        (*byte, carry) = (sum as u8, sum >> 8);
    }
    for byte in &mut middle {
        let sum = (carry << 8) | u16::from(*byte);
        (*byte, carry) = ((sum >> 1) as u8, sum & 1);
    }
    (from < middle.as_slice() && (to.is_empty() || middle.as_slice() < to)).then(|| middle.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_range_is_halved_until_no_key_lies_inside() {
        assert_eq!(midpoint(&[], &[]).unwrap()[..2], [127, 255]);
        assert_eq!(midpoint(&[200, 255], &[201]).unwrap()[..3], [200, 255, 128]);
        assert_eq!(midpoint(&[7; 40], &[7; 41]), None);
    }
}
