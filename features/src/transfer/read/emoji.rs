//! Pure. Turns the names of reactions into emoji.

use std::collections::HashMap;
use std::sync::LazyLock;

use crate::transfer::model::Message;

/// Mattermost's suffixes, longest first, with Slack's number for each.
const TONES: [(&str, u8); 5] = [("_medium_light", 3), ("_medium_dark", 5), ("_light", 2), ("_medium", 4), ("_dark", 6)];

/// The emoji of a reaction such as `+1::skin-tone-4`, by Slack's names and then GitHub's, or `:name:` if it is a custom one.
pub fn emoji(name: &str) -> String {
    static SLACK: LazyLock<HashMap<&str, String>> = LazyLock::new(|| {
        let decode =
            |points: &str| points.split('-').map(|hex| char::from_u32(u32::from_str_radix(hex, 16).ok()?)).collect::<Option<String>>();
        let rows = include_str!("slack_emoji.txt").lines().skip(1).filter_map(|line| line.split_once(' '));
        rows.filter_map(|(name, points)| Some((name, decode(points)?))).collect()
    });
    if let Some((base, tone)) = TONES.iter().find_map(|(suffix, tone)| Some((name.strip_suffix("_skin_tone")?.strip_suffix(suffix)?, tone)))
    {
        return emoji(&format!("{base}::skin-tone-{tone}"));
    }
    let (base, tone) = name.split_at(name.find("::").unwrap_or(name.len()));
    match SLACK.get(base) {
        Some(emoji) if emojis::get(emoji).is_some() => by_github_name(&format!("{emoji}{tone}")),
        Some(component) => component.clone(),
        None => by_github_name(name),
    }
}

/// Release 0.2.0 used this for every source, and the ids of its reactions depend on the result.
pub(crate) fn by_github_name(name: &str) -> String {
    static UNICODE: LazyLock<HashMap<String, &emojis::Emoji>> =
        LazyLock::new(|| emojis::iter().map(|emoji| (emoji.name().replace([' ', '-'], "_"), emoji)).collect());
    let (name, tone) = name.split_once("::skin-tone-").unwrap_or((name, ""));
    let by_unicode_name = || UNICODE.get(&name.replace('-', "_")).copied();
    let Some(emoji) = emojis::get(name).or_else(|| emojis::get_by_shortcode(name)).or_else(by_unicode_name) else {
        return format!(":{name}:");
    };
    let toned = tone.parse::<usize>().ok().and_then(|tone| emoji.skin_tones()?.nth(tone.checked_sub(1)?));
    toned.unwrap_or(emoji).as_str().to_owned()
}

pub(crate) fn add_reaction(message: &mut Message, name: &str, author: &str) {
    let spellings = (emoji(name), by_github_name(name));
    message.reactions.push((spellings.0.clone(), author.to_owned()));
    if spellings.0 != spellings.1 && !message.corrected_emoji.contains(&spellings) {
        message.corrected_emoji.push(spellings);
    }
}
