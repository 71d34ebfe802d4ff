//! Guesses the infinitive of a regular German verb from a normalized form in -t, which the Snowball stemmer leaves as it is.

/// The past tense, and a participle that is used as an adjective, add one of these to the -t.
const ENDINGS: [&str; 6] = ["", "e", "em", "en", "er", "es"];
const ROOT_BYTES_MIN: usize = 4;
const INSEPARABLE_PREFIXES: [&str; 8] = ["be", "ent", "er", "ge", "uber", "unter", "ver", "zer"];
/// What can precede the ge- of a participle.
const SEPARABLE_PREFIXES: [&str; 13] = ["", "ab", "an", "auf", "aus", "ein", "frei", "hoch", "mit", "nach", "um", "vor", "zu"];

/// For a word that only a German verb is likely to resemble: `genehmigt`, `installiert`.
pub(crate) fn evident_infinitive(token: &str) -> Option<String> {
    let root = root(token)?;
    let is_verb = root.ends_with("ier") || root.ends_with("ig") || INSEPARABLE_PREFIXES.iter().any(|prefix| root.starts_with(*prefix));
    is_verb.then(|| inflect("", root))
}

/// For a word that is known not to be a noun: `abgesagt`, and in a German text also `fehlt`.
pub(crate) fn infinitive(token: &str, is_german: bool) -> Option<String> {
    let root = root(token)?;
    match root.split_once("ge") {
        Some((prefix, rest)) if SEPARABLE_PREFIXES.contains(&prefix) && rest.len() > 2 => Some(inflect(prefix, rest)),
        _ => is_german.then(|| inflect("", root)),
    }
}

fn root(token: &str) -> Option<&str> {
    ENDINGS.iter().find_map(|ending| token.strip_suffix(*ending)?.strip_suffix('t')).filter(|root| root.len() >= ROOT_BYTES_MIN)
}

/// `senden`, `andern` and `sammeln` end in -n, `spielen` and `installieren` in -en.
fn inflect(prefix: &str, root: &str) -> String {
    let bare = root.strip_suffix(['l', 'r']).unwrap_or(root);
    [prefix, root, if bare.ends_with('e') && !bare.ends_with("ie") { "n" } else { "en" }].concat()
}
