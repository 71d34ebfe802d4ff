//! Closes the gaps that lost blocks leave in the rooms' seqs, so that the blocks after them can be served. A lost event is taken from
//! history if projection had already written it, and is otherwise replaced.

use std::collections::BTreeMap;

use bytes::Bytes;
use schema::block::Block;
use schema::record::{HistoryRow, Keyring, Record, RoomHead, RoomSummary, Table};
use schema::{Event, EventBody, RoomId, SlotId, UserId};
use uuid::Uuid;

use super::salvage::{Content, failed};
use crate::embedded::open::Tables;
use crate::embedded::{layout, read};
use crate::encryption::keyring::{self, MasterKey};
use crate::encryption::{Keys, block_context, row_context};
use crate::recovery::{LostEvents, Position};
use crate::{Error, Row, records};

pub(crate) struct Holes<'a> {
    tables: &'a Tables,
    keys: Option<Keys>,
}

impl<'a> Holes<'a> {
    /// Returns `None` if the data is encrypted and there is no key.
    pub fn open(tables: &'a Tables, master: Option<&MasterKey>) -> Result<Option<Self>, Error> {
        let keys = match (read::get(tables, Keyring::key_of())?, master) {
            (None, _) => None,
            (Some(row), Some(master)) => Some(keyring::unlock(&records::decode::<Keyring>(&row)?, master)?),
            (Some(_), None) => return Ok(None),
        };
        Ok(Some(Self { tables, keys }))
    }

    /// Returns the slot's intact blocks with one more block for each missing event.
    pub fn fill(&self, slot: SlotId, intact: Vec<Content>, damaged: &[Bytes], lost: &mut Vec<LostEvents>) -> Result<Vec<Content>, Error> {
        let stored = self.stored_heads(slot)?;
        let decoded: Vec<Vec<Event>> = intact.iter().map(|(_, block)| self.events(slot, block)).collect();
        let mut positions: BTreeMap<RoomId, Position> = BTreeMap::new();
        let mut blocks = Vec::new();
        for (content, events) in intact.into_iter().zip(&decoded) {
            for event in events {
                let position = positions.entry(event.room).or_insert_with(|| stored.get(&event.room).copied().unwrap_or_default());
                while position.seq + 1 < event.seq {
                    let missing = match self.history(event.room, position.seq + 1)? {
                        Some(missing) => missing,
                        None if position.seq == 0 => self.creation(event.room, &decoded, lost)?,
                        None => position.replace_next(std::slice::from_ref(event), &[], lost),
                    };
                    *position = Position::from(&missing);
                    blocks.push(self.block(slot, missing));
                }
                *position = Position::from(event);
            }
            blocks.push(content);
        }
        // A room's seqs must not end below those that history has.
        for (room, head) in stored {
            positions.entry(room).or_insert(head);
        }
        for (room, position) in &mut positions {
            while let Some(missing) = self.history(*room, position.seq + 1)? {
                *position = Position::from(&missing);
                blocks.push(self.block(slot, missing));
            }
        }
        // A damaged block often still names the seqs that it had. Only one that continues its room is believed.
        for event in damaged.iter().flat_map(|block| self.events(slot, block)) {
            if let Some(position) = positions.get_mut(&event.room).filter(|position| position.seq + 1 == event.seq) {
                let missing = position.replace_next(&[Event { body: EventBody::Erased, ..event }], &[], lost);
                *position = Position::from(&missing);
                blocks.push(self.block(slot, missing));
            }
        }
        Ok(blocks)
    }

    fn creation(&self, room: RoomId, blocks: &[Vec<Event>], lost: &mut Vec<LostEvents>) -> Result<Event, Error> {
        let later: Vec<Event> = blocks.iter().flatten().filter(|event| event.room == room).cloned().collect();
        let start = Position::default();
        let mut users = Vec::new();
        if start.needs_users(room) {
            for row in self.tables.records.prefix([Table::Users as u8]) {
                let key = layout::partition_of(&row.key().map_err(failed)?)?;
                users.extend(Uuid::from_slice(&key.partition).ok().map(UserId));
            }
        }
        Ok(start.replace_next(&later, &users, lost))
    }

    fn stored_heads(&self, slot: SlotId) -> Result<BTreeMap<RoomId, Position>, Error> {
        let partition = RoomHead::key_of(slot, RoomId::default());
        let mut heads = BTreeMap::new();
        for row in self.tables.records.prefix(layout::partition_prefix(&partition)) {
            let (key, value) = row.into_inner().map_err(failed)?;
            if let Some(row) = layout::decode_row(&partition, &key, &value)?.filter(|row| !RoomSummary::is_key(&row.key)) {
                let head: RoomHead = self.decode(row)?;
                heads.insert(head.room, Position::from(&head));
            }
        }
        Ok(heads)
    }

    fn history(&self, room: RoomId, seq: u64) -> Result<Option<Event>, Error> {
        let row = read::get(self.tables, HistoryRow::key_of(room, seq))?;
        row.map(|row| self.decode::<HistoryRow>(row).map(|row| row.0)).transpose()
    }

    fn decode<R: Record>(&self, row: Row) -> Result<R, Error> {
        let Some(keys) = &self.keys else { return records::decode(&row) };
        let value = keys.decrypt(&row_context(&row.key), &row.value);
        let value = value.ok_or_else(|| Error::Corrupt(format!("cannot decrypt a row of {}", row.key.table.name())))?;
        records::decode(&Row { value, ..row })
    }

    /// Empty if the block cannot be decoded.
    fn events(&self, slot: SlotId, block: &Bytes) -> Vec<Event> {
        let plain = self.keys.as_ref().map_or_else(|| Some(block.clone()), |keys| keys.decrypt(&block_context(slot), block));
        plain.and_then(|plain| Block::decode(&plain).ok()).map(|block| block.events).unwrap_or_default()
    }

    fn block(&self, slot: SlotId, event: Event) -> Content {
        let plain = Block { events: vec![event] }.encode();
        let encrypted = self.keys.as_ref().map(|keys| keys.encrypt(&block_context(slot), &plain));
        (Uuid::now_v7(), encrypted.unwrap_or(plain))
    }
}
