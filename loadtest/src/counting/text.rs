//! Pure. The text of a post: 128 bytes that contain its room and number, so that a recipient can check the order inside any envelope.

use std::fmt::Write;

pub const TEXT_BYTES: usize = 128;
const PREFIX: &[u8] = b"post #";
const FILLER: &str = "The quick brown fox jumps over the lazy dog, and the dog, who has seen this all before, sleeps on";

const _: () = assert!(FILLER.len() == TEXT_BYTES - 31);

/// Writes the text of a post. `room` must be below 10,000.
pub fn write(text: &mut String, room: usize, number: u64) {
    text.clear();
    let written = write!(text, "post #{number:010} to room {room:04}: {FILLER}");
    debug_assert!(written.is_ok() && text.len() == TEXT_BYTES, "{text}");
}

/// Locates the text in a frame. It first tries the previous offset from the frame's end, because envelopes rarely change length.
#[derive(Debug, Default)]
pub struct Finder {
    from_end: usize,
}

impl Finder {
    /// Returns the room and post number, or `None` if the frame contains no intact text.
    pub fn find(&mut self, frame: &[u8]) -> Option<(usize, u64)> {
        let guess = frame.len().checked_sub(self.from_end).and_then(|at| frame.get(at..)).filter(|text| text.starts_with(PREFIX));
        let text = match guess {
            Some(text) => text,
            None => {
                let at = frame.windows(PREFIX.len()).position(|window| window == PREFIX)?;
                self.from_end = frame.len() - at;
                &frame[at..]
            }
        };
        let text = text.get(..TEXT_BYTES)?;
        let is_intact = &text[31..] == FILLER.as_bytes() && &text[16..25] == b" to room ";
        is_intact.then_some((digits(&text[25..29])? as usize, digits(&text[6..16])?))
    }
}

fn digits(text: &[u8]) -> Option<u64> {
    text.iter().try_fold(0u64, |n, digit| digit.is_ascii_digit().then(|| n * 10 + u64::from(digit - b'0')))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_is_found_inside_any_envelope() {
        let (mut text, mut finder) = (String::new(), Finder::default());
        for (before, after) in [("", ""), ("{\"text\":\"", "\"}"), ("{\"post\":1,\"text\":\"", "\"}"), ("", "</body><id>77</id>")] {
            write(&mut text, 1999, 1_234_567);
            assert_eq!(text.len(), TEXT_BYTES);
            assert_eq!(finder.find(format!("{before}{text}{after}").as_bytes()), Some((1999, 1_234_567)));
        }
    }

    #[test]
    fn truncated_or_altered_text_is_not_found() {
        let (mut text, mut finder) = (String::new(), Finder::default());
        write(&mut text, 7, 12);
        assert_eq!(finder.find(&text.as_bytes()[..100]), None);
        assert_eq!(finder.find(text.replace("fox", "cat").as_bytes()), None);
        assert_eq!(finder.find(b"nothing of the kind"), None);
    }
}
