//! Web Push message encryption (RFC 8291): one `aes128gcm` record (RFC 8188).

use aws_lc_rs::error::Unspecified;
use aws_lc_rs::{aead, agreement, hkdf};

const RECORD_SIZE: u32 = 4_096;
const PUBLIC_KEY_BYTES: u8 = 65;
const AUTH_BYTES: usize = 16;
const LAST_RECORD: u8 = 2;

/// Returns the request body. Fails unless `receiver` is an uncompressed P-256 point and `auth` has 16 bytes.
pub fn encrypt(receiver: &[u8], auth: &[u8], plaintext: &[u8]) -> Result<Vec<u8>, Unspecified> {
    if receiver.len() != usize::from(PUBLIC_KEY_BYTES) || auth.len() != AUTH_BYTES {
        return Err(Unspecified);
    }
    let private = agreement::PrivateKey::generate(&agreement::ECDH_P256)?;
    let public = private.compute_public_key()?;
    let sender: &[u8] = public.as_ref();
    let peer = agreement::UnparsedPublicKey::new(&agreement::ECDH_P256, receiver);
    let material =
        agreement::agree(&private, peer, Unspecified, |shared| derive::<32>(auth, shared, &[b"WebPush: info\0", receiver, sender]))?;

    let mut salt = [0_u8; 16];
    aws_lc_rs::rand::fill(&mut salt)?;
    let key = derive::<16>(&salt, &material, &[b"Content-Encoding: aes128gcm\0"])?;
    let nonce = derive::<12>(&salt, &material, &[b"Content-Encoding: nonce\0"])?;

    let mut record = [plaintext, &[LAST_RECORD]].concat();
    let cipher = aead::LessSafeKey::new(aead::UnboundKey::new(&aead::AES_128_GCM, &key)?);
    cipher.seal_in_place_append_tag(aead::Nonce::assume_unique_for_key(nonce), aead::Aad::empty(), &mut record)?;
    Ok([&salt[..], &RECORD_SIZE.to_be_bytes(), &[PUBLIC_KEY_BYTES], sender, &record].concat())
}

struct Length(usize);

impl hkdf::KeyType for Length {
    fn len(&self) -> usize {
        self.0
    }
}

fn derive<const N: usize>(salt: &[u8], secret: &[u8], info: &[&[u8]]) -> Result<[u8; N], Unspecified> {
    let mut output = [0; N];
    hkdf::Salt::new(hkdf::HKDF_SHA256, salt).extract(secret).expand(info, Length(N))?.fill(&mut output)?;
    Ok(output)
}
