//! The plain-text subset of the Yjs v1 update encoding.
//!
//! yrs trusts its input: it reserves memory by declared counts, adds clocks unchecked, decodes nested values and buffers updates with
//! missing dependencies. Client input is therefore parsed here, and yrs receives only what this module encodes.

use std::collections::BTreeMap;
use std::ops::Range;

use yrs::encoding::write::Write;

/// The name of the document's only `Y.Text`.
pub const ROOT: &str = "text";

const CLIENT_MAX: u64 = (1 << 53) - 1;
/// yrs subtracts clocks as `i32`.
const CLOCK_MAX: u32 = 1 << 30;
const HAS_LEFT: u8 = 0x80;
const HAS_RIGHT: u8 = 0x40;
const DELETED: u8 = 1;
const STRING: u8 = 4;

/// A Yjs client id and a clock, which counts UTF-16 code units.
pub type Id = (u64, u32);
/// The next clock of each client.
pub type Clocks = BTreeMap<u64, u32>;

#[derive(Debug, PartialEq, Eq)]
pub struct Item {
    pub clocks: Range<u32>,
    pub left: Option<Id>,
    pub right: Option<Id>,
    /// `None` for text that was inserted and deleted.
    pub text: Option<String>,
}

#[derive(Debug, Default, PartialEq, Eq)]
pub struct TextUpdate {
    /// By client. Each list is non-empty and has consecutive clocks.
    pub items: BTreeMap<u64, Vec<Item>>,
    /// By client. Each list is sorted and has no overlaps.
    pub deletions: BTreeMap<u64, Vec<Range<u32>>>,
}

impl TextUpdate {
    pub fn parse(bytes: &[u8]) -> Option<Self> {
        let mut reader = Reader(bytes);
        let mut update = Self::default();
        for _ in 0..reader.number()? {
            let count = reader.number()?;
            let (client, mut clock) = reader.id()?;
            require(!update.items.contains_key(&client))?;
            for _ in 0..count {
                let item = reader.item(clock)?;
                clock = item.clocks.end;
                update.push(client, item);
            }
        }
        for _ in 0..reader.number()? {
            let ranges = update.deletions.entry(reader.client()?).or_default();
            for _ in 0..reader.number()? {
                let range = span(reader.clock()?, reader.clock()?)?;
                require(ranges.last().is_none_or(|last| last.end <= range.start))?;
                ranges.push(range);
            }
        }
        update.deletions.retain(|_, ranges| !ranges.is_empty());
        reader.0.is_empty().then_some(update)
    }

    /// Joins an item that continues the previous one, because yrs needs quadratic memory to join a chain of them.
    pub fn push(&mut self, client: u64, item: Item) {
        let items = self.items.entry(client).or_default();
        if let Some(last) = items.last_mut()
            && (item.left, item.right) == (Some((client, last.clocks.end - 1)), last.right)
            && let (Some(text), Some(more)) = (&mut last.text, &item.text)
        {
            text.push_str(more);
            last.clocks.end = item.clocks.end;
        } else {
            items.push(item);
        }
    }

    /// Whether the whole update applies to a document with these clocks: it has no gap, unknown reference or cycle.
    pub(crate) fn applies_to(&self, mut clocks: Clocks) -> bool {
        let clock_of = |clocks: &Clocks, client: u64| clocks.get(&client).copied().unwrap_or(0);
        let mut remaining: BTreeMap<u64, &[Item]> = self.items.iter().map(|(client, items)| (*client, items.as_slice())).collect();
        // Each client on the stack waits for an item of the next.
        let mut stack: Vec<u64> = Vec::new();
        while let Some(client) = stack.pop().or_else(|| remaining.keys().next().copied()) {
            let Some((item, rest)) = remaining.get(&client).copied().and_then(<[Item]>::split_first) else { return false };
            let known = clock_of(&clocks, client);
            if item.clocks.start > known || stack.len() > self.items.len() {
                return false;
            }
            let missing = [item.left, item.right].into_iter().flatten().find(|(other, clock)| *clock >= clock_of(&clocks, *other));
            if let Some((other, _)) = missing {
                stack.extend([client, other]);
                continue;
            }
            clocks.insert(client, known.max(item.clocks.end));
            if rest.is_empty() {
                remaining.remove(&client);
            } else {
                remaining.insert(client, rest);
            }
        }
        self.deletions.iter().all(|(client, ranges)| ranges.last().is_none_or(|range| range.end <= clock_of(&clocks, *client)))
    }

    pub(crate) fn deleted_length(&self) -> usize {
        self.deletions.values().flatten().map(|range| range.len()).sum()
    }

    pub fn encode(&self) -> Vec<u8> {
        let mut out: Vec<u8> = Vec::new();
        out.write_var(self.items.len());
        for (client, items) in self.items.iter().rev() {
            out.write_var(items.len());
            out.write_var(*client);
            out.write_var(items[0].clocks.start);
            items.iter().for_each(|item| item.encode(&mut out));
        }
        out.write_var(self.deletions.len());
        for (client, ranges) in &self.deletions {
            out.write_var(*client);
            out.write_var(ranges.len());
            for range in ranges {
                out.write_var(range.start);
                out.write_var(range.end - range.start);
            }
        }
        out
    }
}

impl Item {
    fn encode(&self, out: &mut Vec<u8>) {
        let origins = self.left.map_or(0, |_| HAS_LEFT) | self.right.map_or(0, |_| HAS_RIGHT);
        out.push(origins | if self.text.is_some() { STRING } else { DELETED });
        for (client, clock) in [self.left, self.right].into_iter().flatten() {
            out.write_var(client);
            out.write_var(clock);
        }
        if origins == 0 {
            out.push(1);
            out.write_string(ROOT);
        }
        match &self.text {
            Some(text) => out.write_string(text),
            None => out.write_var(self.clocks.end - self.clocks.start),
        }
    }
}

pub fn parse_state_vector(bytes: &[u8]) -> Option<Clocks> {
    let mut reader = Reader(bytes);
    let mut clocks = Clocks::new();
    for _ in 0..reader.number()? {
        clocks.insert(reader.client()?, reader.clock()?);
    }
    reader.0.is_empty().then_some(clocks)
}

fn require(condition: bool) -> Option<()> {
    condition.then_some(())
}

fn span(start: u32, length: u32) -> Option<Range<u32>> {
    start.checked_add(length).filter(|end| length > 0 && *end <= CLOCK_MAX).map(|end| start..end)
}

struct Reader<'a>(&'a [u8]);

impl<'a> Reader<'a> {
    fn take(&mut self, length: usize) -> Option<&'a [u8]> {
        let (taken, rest) = self.0.split_at_checked(length)?;
        self.0 = rest;
        Some(taken)
    }

    /// An unsigned LEB128 number of at most 56 bits.
    fn number(&mut self) -> Option<u64> {
        let mut number = 0;
        for index in 0..8 {
            let byte = self.take(1)?[0];
            number |= u64::from(byte & 0x7f) << (7 * index);
            if byte < 0x80 {
                return Some(number);
            }
        }
        None
    }

    fn client(&mut self) -> Option<u64> {
        self.number().filter(|client| *client <= CLIENT_MAX)
    }

    fn clock(&mut self) -> Option<u32> {
        u32::try_from(self.number()?).ok().filter(|clock| *clock <= CLOCK_MAX)
    }

    fn id(&mut self) -> Option<Id> {
        Some((self.client()?, self.clock()?))
    }

    fn string(&mut self) -> Option<&'a str> {
        let length = usize::try_from(self.number()?).ok()?;
        std::str::from_utf8(self.take(length)?).ok()
    }

    fn item(&mut self, clock: u32) -> Option<Item> {
        let info = self.take(1)?[0];
        let left = if info & HAS_LEFT == 0 { None } else { Some(self.id()?) };
        let right = if info & HAS_RIGHT == 0 { None } else { Some(self.id()?) };
        if left == right {
            require(left.is_none() && self.number()? == 1 && self.string()? == ROOT)?;
        }
        let (text, length) = match info & !(HAS_LEFT | HAS_RIGHT) {
            DELETED => (None, self.clock()?),
            STRING => {
                let text = self.string()?;
                (Some(text.to_owned()), u32::try_from(text.encode_utf16().count()).ok()?)
            }
            _ => return None,
        };
        Some(Item { clocks: span(clock, length)?, left, right, text })
    }
}
