//! Mutates JSON and MessagePack as trees, text by tokens, and bytes with values special to decoders. The `Rng` determines the result.

use super::tree::{Encoding, Tree};

/// SplitMix64, so that a run is identical on every machine.
#[derive(Debug)]
pub struct Rng(pub u64);

impl Rng {
    pub fn next_u64(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }
    pub fn below(&mut self, bound: usize) -> usize {
        (self.next_u64() % bound.max(1) as u64) as usize
    }
    pub fn choose<'a, T>(&mut self, items: &'a [T]) -> &'a T {
        &items[self.below(items.len())]
    }
}

#[derive(Clone, Copy, Debug)]
pub enum InputFormat {
    Json,
    MessagePack,
    /// Text, with a dictionary of its significant tokens.
    Text(&'static [&'static str]),
    Bytes,
}

/// Twice the maximum message size.
const BYTES_MAX: usize = 128 << 10;

pub fn mutate(rng: &mut Rng, format: InputFormat, seeds: &[Vec<u8>]) -> Vec<u8> {
    let mut bytes = rng.choose::<Vec<u8>>(seeds).clone();
    let by_bytes = rng.below(4) == 0;
    let changed = match format {
        _ if by_bytes => None,
        InputFormat::Json => mutate_value(rng, Encoding::Json, &bytes, seeds),
        InputFormat::MessagePack => mutate_value(rng, Encoding::MessagePack, &bytes, seeds),
        InputFormat::Text(words) => Some(mutate_text(rng, words, &bytes, seeds)),
        InputFormat::Bytes => None,
    };
    let also_bytes = changed.is_none() || rng.below(8) == 0;
    if let Some(changed) = changed {
        bytes = changed;
    }
    for _ in 0..if also_bytes { 1 + rng.below(4) } else { 0 } {
        mutate_bytes(rng, &mut bytes, seeds);
    }
    bytes.truncate(BYTES_MAX);
    bytes
}

/// Returns `None` if the seed does not parse or the mutated value cannot be encoded.
fn mutate_value(rng: &mut Rng, encoding: Encoding, bytes: &[u8], seeds: &[Vec<u8>]) -> Option<Vec<u8>> {
    let mut tree = encoding.read(bytes)?;
    for _ in 0..=rng.below(4) {
        let other = encoding.read(rng.choose::<Vec<u8>>(seeds)).unwrap_or(Tree::Nil);
        tree.mutate(rng, &other);
    }
    encoding.write(&tree)
}

const DELIMITERS: &[char] = &[' ', '\n', '.', ',', ';', ':', '=', '/', '"', '[', ']', '?', '&', '-'];

fn mutate_text(rng: &mut Rng, words: &[&str], bytes: &[u8], seeds: &[Vec<u8>]) -> Vec<u8> {
    let whole = String::from_utf8_lossy(bytes).into_owned();
    let mut pieces: Vec<String> = whole.split_inclusive(DELIMITERS).map(str::to_owned).collect();
    for _ in 0..=rng.below(4) {
        let at = rng.below(pieces.len() + 1);
        let from = rng.below(pieces.len());
        match rng.below(7) {
            0 => pieces.insert(at, rng.choose::<&str>(words).to_string()),
            1 if at < pieces.len() => pieces[at] = rng.choose::<&str>(words).to_string(),
            2 if at < pieces.len() => drop(pieces.remove(at)),
            3 if from < pieces.len() => pieces.insert(at, pieces[from].clone()),
            4 if from < pieces.len() && at < pieces.len() => pieces.swap(at, from),
            5 => pieces.insert(at, rng.choose::<&str>(INTERESTING_TEXT).repeat(1 + rng.below(300))),
            _ => {
                let other = String::from_utf8_lossy(rng.choose::<Vec<u8>>(seeds)).into_owned();
                let line = other.lines().nth(rng.below(other.lines().count())).unwrap_or_default();
                pieces.insert(at, format!("{line}\n"));
            }
        }
    }
    pieces.concat().into_bytes()
}

pub const INTERESTING_TEXT: &[&str] =
    &["", "\0", "é", "\u{202e}", "\u{feff}", "👩‍👩‍👧", "%00", "..", "\\", "'", "\t", "\r\n", "a", "9", "-1", "_"];

/// Bytes that are significant to the decoders.
const INTERESTING_BYTES: &[u8] =
    b"\x00\x7f\x80\x90\xa0\xbf\xc0\xc1\xc4\xc6\xc9\xca\xcf\xd4\xd9\xdb\xdc\xdd\xde\xdf\xe0\xff{}[]\",:\\0-.eE\n";

fn mutate_bytes(rng: &mut Rng, bytes: &mut Vec<u8>, seeds: &[Vec<u8>]) {
    let at = rng.below(bytes.len() + 1);
    match rng.below(9) {
        0 => bytes.truncate(at),
        1 => bytes.insert(at, *rng.choose(INTERESTING_BYTES)),
        2 if at < bytes.len() => bytes[at] ^= 1 << rng.below(8),
        3 if at < bytes.len() => bytes[at] = *rng.choose(INTERESTING_BYTES),
        4 if at < bytes.len() => drop(bytes.remove(at)),
        5 => {
            let other = rng.choose::<Vec<u8>>(seeds);
            let from = rng.below(other.len() + 1);
            bytes.truncate(at);
            bytes.extend_from_slice(&other[from..]);
        }
        6 => {
            let until = at + rng.below(bytes.len() - at + 1).min(64);
            let piece = bytes[at..until].to_vec();
            (0..rng.below(40)).for_each(|_| bytes.splice(at..at, piece.iter().copied()).for_each(drop));
        }
        7 => overwrite_integer(rng, bytes, at),
        _ => (0..rng.below(9)).for_each(|_| bytes.insert(at, rng.next_u64() as u8)),
    }
}

/// Overwrites some bytes with a boundary value for a length, count or epoch.
fn overwrite_integer(rng: &mut Rng, bytes: &mut [u8], at: usize) {
    let number = *rng.choose(&[0, 1, 125, 126, 127, 128, 0xff, 0xffff, 0x1_0000, u64::from(u32::MAX), 1 << 31, 1 << 53, 1 << 63, u64::MAX]);
    let width = *rng.choose(&[1, 2, 4, 8]);
    let Some(field) = bytes.get_mut(at..at + width) else { return };
    let (big, little) = (number.to_be_bytes(), number.to_le_bytes());
    field.copy_from_slice(if rng.below(2) == 0 { &big[8 - width..] } else { &little[..width] });
}
