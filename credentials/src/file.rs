//! Reads files as editors and shells save them. An error names the file, and never quotes it.

use std::borrow::Cow;
use std::fmt;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use encoding_rs::UTF_8;
use rustls::pki_types::pem::{self, PemObject};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};

const BEGIN: &str = "-----BEGIN ";
const MISPLACED_BEGIN: &str = "a PEM block's BEGIN marker is not on a line of its own";

#[derive(Debug)]
pub struct Error {
    pub path: PathBuf,
    pub cause: io::Error,
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "cannot read {}: {}", self.path.display(), self.cause)
    }
}

impl std::error::Error for Error {}

/// For a secret that may be random bytes, which can look like a byte order mark. Only line ends at the end are removed.
pub fn read_binary(path: &Path) -> Result<Vec<u8>, Error> {
    read(path, |mut bytes| {
        while matches!(bytes.last(), Some(b'\n' | b'\r')) {
            bytes.pop();
        }
        Ok(bytes)
    })
}

pub fn read_text(path: &Path) -> Result<String, Error> {
    read(path, |bytes| decode_text(&bytes).map(Cow::into_owned))
}

/// Decodes UTF-8, or UTF-16 with a byte order mark. Removes the mark.
pub fn decode_text(bytes: &[u8]) -> io::Result<Cow<'_, str>> {
    let (text, _, is_malformed) = UTF_8.decode(bytes);
    if is_malformed { Err(invalid("not readable as text; save it as UTF-8")) } else { Ok(text) }
}

/// For a library that parses PEM itself.
pub fn read_pem(path: &Path) -> Result<String, Error> {
    read(path, |bytes| {
        let text = decode_pem(&bytes)?;
        // The library's own error could quote a damaged block.
        <(pem::SectionKind, Vec<u8>)>::pem_slice_iter(text.as_bytes()).try_for_each(|block| block.map(drop)).map_err(damaged)?;
        if text.contains(BEGIN) || bytes.is_empty() { Ok(text.into_owned()) } else { Err(invalid("the file contains no PEM block")) }
    })
}

/// Returns at least one certificate.
pub fn read_certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>, Error> {
    read(path, |bytes| parse_certificates(&bytes))
}

/// Returns at least one certificate.
pub fn parse_certificates(bytes: &[u8]) -> io::Result<Vec<CertificateDer<'static>>> {
    let text = decode_pem(bytes)?;
    let certificates = CertificateDer::pem_slice_iter(text.as_bytes()).collect::<Result<Vec<_>, _>>().map_err(damaged)?;
    if certificates.is_empty() { Err(invalid("the file contains no PEM certificate")) } else { Ok(certificates) }
}

pub fn read_private_key(path: &Path) -> Result<PrivateKeyDer<'static>, Error> {
    read(path, |bytes| {
        let text = decode_pem(&bytes)?;
        PrivateKeyDer::from_pem_slice(text.as_bytes()).map_err(|error| match error {
            _ if text.contains("ENCRYPTED") => invalid("the key is encrypted; remove its passphrase with `openssl pkey`"),
            pem::Error::NoItemsFound => invalid("the file contains no PEM private key"),
            other => damaged(other),
        })
    })
}

fn read<T>(path: &Path, decode: impl FnOnce(Vec<u8>) -> io::Result<T>) -> Result<T, Error> {
    std::fs::read(path).and_then(decode).map_err(|cause| Error { path: path.to_owned(), cause })
}

/// Comments around the blocks may be in any code page. Refuses a badly joined bundle, of which the parser would skip blocks silently.
fn decode_pem(bytes: &[u8]) -> io::Result<Cow<'_, str>> {
    let (text, encoding, _) = UTF_8.decode(bytes);
    let has_foreign_part = if encoding == UTF_8 { text.contains("-\0-\0") } else { String::from_utf8_lossy(bytes).contains(BEGIN) };
    if has_foreign_part || text.contains("\u{feff}-----BEGIN ") {
        return Err(invalid("the file mixes encodings or has a byte order mark inside; save its parts as plain UTF-8, then join them"));
    }
    if text.contains("----------BEGIN ") {
        return Err(invalid(MISPLACED_BEGIN));
    }
    Ok(text)
}

fn damaged(error: pem::Error) -> io::Error {
    invalid(match error {
        pem::Error::MissingSectionEnd { .. } => "a PEM block has no END line",
        pem::Error::IllegalSectionStart { .. } => MISPLACED_BEGIN,
        _ => "a PEM block is not valid Base64",
    })
}

fn invalid(problem: &'static str) -> io::Error {
    io::Error::new(ErrorKind::InvalidData, problem)
}

#[cfg(test)]
mod tests {
    use super::*;

    const CERTIFICATE: &str = "-----BEGIN CERTIFICATE-----\nAQID\n-----END CERTIFICATE-----\n";

    fn with_file<T>(content: &[u8], reader: fn(&Path) -> Result<T, Error>) -> Result<T, String> {
        let file = tempfile::NamedTempFile::with_suffix(".secret").unwrap();
        std::fs::write(&file, content).unwrap();
        reader(file.path()).map_err(|error| error.to_string())
    }

    fn encodings(text: &str) -> [Vec<u8>; 4] {
        let marked = format!("\u{feff}{text}");
        let utf16 = |unit: fn(u16) -> [u8; 2]| marked.encode_utf16().flat_map(unit).collect::<Vec<u8>>();
        [text.as_bytes().to_vec(), marked.as_bytes().to_vec(), utf16(u16::to_le_bytes), utf16(u16::to_be_bytes)]
    }

    #[test]
    fn a_bundle_keeps_every_certificate_however_it_was_saved() {
        let texts = ["\n", "\r\n", "\r", " \n\n"].map(|end| CERTIFICATE.repeat(2).replace('\n', end));
        let with_latin_1_comment = [b"# caf\xe9\n".as_slice(), texts[0].as_bytes()].concat();
        for bundle in texts.iter().map(String::as_str).flat_map(encodings).chain([with_latin_1_comment]) {
            let certificates = with_file(&bundle, read_certificates).unwrap();
            assert_eq!(certificates, vec![CertificateDer::from(vec![1, 2, 3]); 2]);
            assert_eq!(parse_certificates(with_file(&bundle, read_pem).unwrap().as_bytes()).unwrap(), certificates);
        }
    }

    #[test]
    fn a_badly_joined_bundle_is_refused() {
        let [plain, marked, utf16, _] = encodings(CERTIFICATE);
        for parts in [[&plain, &marked], [&plain, &utf16], [&utf16, &plain], [&utf16, &utf16]] {
            let bundle = parts.map(Vec::as_slice).concat();
            assert!(with_file(&bundle, read_certificates).unwrap_err().contains("mixes encodings"));
        }
        let without_line_end = CERTIFICATE.trim_end().repeat(2);
        assert!(with_file(without_line_end.as_bytes(), read_pem).unwrap_err().ends_with(MISPLACED_BEGIN));
    }

    #[test]
    fn text_loses_only_its_byte_order_mark() {
        for content in encodings(" pä\u{feff}ss\r\n🔑") {
            assert_eq!(with_file(&content, read_text).unwrap(), " pä\u{feff}ss\r\n🔑");
        }
        assert!(with_file(b"\xff\xfea", read_text).unwrap_err().ends_with("save it as UTF-8"));
    }

    #[test]
    fn a_binary_secret_keeps_bytes_that_look_like_a_byte_order_mark() {
        for content in encodings("a\r\nb") {
            assert_eq!(with_file(&[content.as_slice(), b"\r\n".as_slice()].concat(), read_binary).unwrap(), content);
        }
    }

    #[test]
    fn an_error_names_the_file_and_the_problem_but_no_content() {
        for (content, problem) in [
            ("-----BEGIN @ KEY----- c2VjcmV0", "a PEM block's BEGIN marker is not on a line of its own"),
            ("-----BEGIN @ KEY-----\nc2VjcmV0\n", "a PEM block has no END line"),
            ("-----BEGIN @ KEY-----\nc2Vj!mV0\n-----END @ KEY-----", "a PEM block is not valid Base64"),
            ("-----BEGIN ENCRYPTED @ KEY-----\nc2VjcmV0\n", "the key is encrypted; remove its passphrase with `openssl pkey`"),
            (CERTIFICATE, "the file contains no PEM private key"),
        ] {
            let error = with_file(content.replace('@', "PRIVATE").as_bytes(), read_private_key).unwrap_err();
            assert_eq!(error.split_once(".secret: ").unwrap().1, problem);
        }
    }
}
