//! Pure. Decodes the LZ4 block format. Unlike a library decoder, it returns the readable start of a truncated block.

const MATCH_BYTES_MIN: usize = 4;

/// Stops at the first invalid sequence, or at a match that would exceed `length`.
pub(crate) fn decompress(mut input: &[u8], length: usize) -> Vec<u8> {
    let mut output = Vec::new();
    while sequence(&mut input, &mut output, length).is_some() {}
    output
}

/// A sequence is a token, literal bytes, and a match that repeats earlier output. The last one has no match.
fn sequence(input: &mut &[u8], output: &mut Vec<u8>, length: usize) -> Option<()> {
    let token = *input.split_off_first()?;
    let literals = extended(input, token >> 4)?;
    output.extend_from_slice(input.split_off(..literals.min(input.len()))?);
    let distance = usize::from(u16::from_le_bytes(input.split_off(..2)?.try_into().ok()?));
    let end = output.len() + extended(input, token & 0x0f)? + MATCH_BYTES_MIN;
    let start = output.len().checked_sub(distance).filter(|_| distance > 0 && end <= length)?;
    // A match may overlap its own output.
    while output.len() < end {
        let available = (output.len() - start).min(end - output.len());
        output.extend_from_within(start..start + available);
    }
    Some(())
}

/// A length of 15 continues in the following bytes, up to the first one below 255.
fn extended(input: &mut &[u8], nibble: u8) -> Option<usize> {
    let mut length = usize::from(nibble);
    let mut continues = nibble == 15;
    while continues {
        let byte = *input.split_off_first()?;
        length += usize::from(byte);
        continues = byte == 255;
    }
    Some(length)
}
