//! The location scanner: it accepts any bytes, and reads and patches only inside the file.

#[path = "../../../media/tests/formats/samples.rs"]
mod samples;

use media::location::scan;

use super::super::mutate::InputFormat;
use super::Target;

pub const LOCATION: Target = Target { name: "location", format: InputFormat::Bytes, seeds, feed };

fn seeds() -> Vec<Vec<u8>> {
    samples::photos().into_iter().chain(samples::videos()).chain(samples::recordings()).map(|(_, file)| file).collect()
}

fn feed(bytes: &[u8]) {
    let length = bytes.len() as u64;
    if let Ok(found) = scan(length, &mut |range| Ok(bytes[range.start as usize..range.end as usize].to_vec())) {
        assert!(!found.patches.touch(length..u64::MAX));
        assert!(!found.patches.apply(0, &mut bytes.to_vec()) || found.patches.touch(0..length));
    }
}
