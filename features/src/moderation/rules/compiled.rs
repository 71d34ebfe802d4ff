//! The process's compiled patterns and word lists, keyed by their source, so that scopes with the same rules share them.
//!
//! A rule set keeps an entry alive, but not its program: the memory budget evicts the least recently used programs, and the next scan that
//! needs one compiles it again in the background.

use std::collections::HashMap;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, LazyLock};

use aho_corasick::AhoCorasick;
use arc_swap::ArcSwapOption;
use parking_lot::Mutex;
use regex_automata::nfa::thompson::WhichCaptures;
use regex_automata::util::syntax;
use regex_automata::{Input, meta};
use store::memory::{Holder, Kind, register};

/// What the patterns and word lists of one scope may take when they are saved.
pub(crate) const SCOPE_BYTES_MAX: usize = 32 << 20;
/// Leaves room for the largest scope and its scratch space, which would otherwise be compiled again for each message.
const CACHE_BYTES_MIN: u64 = SCOPE_BYTES_MAX as u64 * 3 / 2;
const NFA_BYTES_MAX: usize = 10 << 20;
const DFA_BYTES_MAX: usize = 256 << 10;
/// The parts of an entry that the libraries do not count.
const ENTRY_BYTES: usize = 256;
const PATTERN_OVERHEAD_BYTES: usize = 4 << 10;
/// An entry that no rule set uses stays this long, because a scope is loaded soon after it is saved. A tick is about a second.
const UNUSED_TICKS_MAX: u64 = 60;
/// Evicting a program that was used this recently would only cause its compilation, so that happens only if no memory is left.
const BUSY_TICKS: u64 = 5;

static CACHE: LazyLock<Arc<ProgramCache>> = LazyLock::new(|| {
    let cache = Arc::new(ProgramCache::default());
    register(Kind::Patterns, &cache);
    cache
});

#[derive(PartialEq, Eq, Hash)]
pub enum Source {
    Pattern(String),
    /// One literal per line.
    Literals(String),
}

impl Source {
    fn bytes(&self) -> usize {
        let (Self::Pattern(text) | Self::Literals(text)) = self;
        text.len()
    }
}

pub(crate) enum Program {
    /// With the scratch space of earlier searches. The library's own pool of it cannot be measured.
    Pattern(meta::Regex, Mutex<Vec<meta::Cache>>),
    Literals(AhoCorasick),
}

impl Program {
    fn compile(source: &Source) -> Result<Self, String> {
        match source {
            Source::Pattern(pattern) => Self::compile_pattern(pattern),
            Source::Literals(lines) => {
                AhoCorasick::new(lines.split_terminator('\n')).map(Self::Literals).map_err(|error| error.to_string())
            }
        }
    }

    fn compile_pattern(pattern: &str) -> Result<Self, String> {
        let config = meta::Config::new()
            .which_captures(WhichCaptures::Implicit)
            .nfa_size_limit(Some(NFA_BYTES_MAX))
            .hybrid_cache_capacity(DFA_BYTES_MAX);
        let regex = meta::Builder::new().configure(config).syntax(syntax::Config::new().case_insensitive(true)).build(pattern);
        let regex = regex.map_err(|error| match (error.size_limit(), error.syntax_error()) {
            (Some(limit), _) => format!("it takes more than {} MiB when compiled; use fewer repetitions", limit >> 20),
            (None, Some(syntax)) => syntax.to_string(),
            (None, None) => error.to_string(),
        })?;
        let program = Self::Pattern(regex, Mutex::default());
        if program.is_match("") {
            return Err("it matches empty text, and so possibly every message".to_owned());
        }
        Ok(program)
    }

    pub fn is_match(&self, text: &str) -> bool {
        match self {
            Self::Pattern(regex, pool) => {
                let scratch = pool.lock().pop();
                let mut scratch = scratch.unwrap_or_else(|| regex.create_cache());
                let is_match = regex.search_half_with(&mut scratch, &Input::new(text).earliest(true)).is_some();
                pool.lock().push(scratch);
                is_match
            }
            Self::Literals(automaton) => automaton.is_match(text),
        }
    }

    /// Every occurrence of a literal. A pattern has none.
    pub fn literals_in<'a>(&'a self, text: &'a str) -> impl Iterator<Item = aho_corasick::Match> {
        let matches = match self {
            Self::Literals(automaton) => Some(automaton.find_overlapping_iter(text)),
            Self::Pattern(..) => None,
        };
        matches.into_iter().flatten()
    }

    fn bytes(&self) -> usize {
        match self {
            Self::Pattern(regex, _) => regex.memory_usage() + PATTERN_OVERHEAD_BYTES,
            Self::Literals(automaton) => automaton.memory_usage(),
        }
    }

    fn bytes_with_scratch(&self) -> usize {
        let Self::Pattern(_, pool) = self else { return self.bytes() };
        self.bytes() + pool.lock().iter().map(meta::Cache::memory_usage).sum::<usize>()
    }
}

pub(crate) struct Compiled {
    source: Arc<Source>,
    program: ArcSwapOption<Program>,
    /// Of the program, without scratch space, so that it is the same on every node.
    bytes: usize,
    recompiling: Mutex<()>,
    clock: Arc<AtomicU64>,
    used_at: AtomicU64,
}

impl Compiled {
    /// Blocks while it compiles a new source. Errors: why the source is invalid.
    pub fn of(source: Source) -> Result<Arc<Self>, String> {
        CACHE.entry(source)
    }

    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// `None` if the program was evicted and the caller cannot block.
    pub fn program(&self, may_block: bool) -> Option<Arc<Program>> {
        self.mark_used();
        self.program.load_full().or_else(|| may_block.then(|| self.recompile()))
    }

    fn recompile(&self) -> Arc<Program> {
        let _recompiling = self.recompiling.lock();
        self.program.load_full().unwrap_or_else(|| {
            let program = Arc::new(Program::compile(&self.source).expect("the source has compiled before"));
            self.program.store(Some(program.clone()));
            program
        })
    }

    fn mark_used(&self) {
        let now = self.clock.load(Relaxed);
        if self.used_at.load(Relaxed) != now {
            self.used_at.store(now, Relaxed);
        }
    }

    fn program_bytes(&self) -> u64 {
        self.program.load_full().map_or(0, |program| program.bytes_with_scratch() as u64)
    }
}

#[derive(Default)]
struct ProgramCache {
    entries: Mutex<HashMap<Arc<Source>, Arc<Compiled>>>,
    /// Counts the divisions of the budget.
    clock: Arc<AtomicU64>,
}

impl ProgramCache {
    fn entry(&self, source: Source) -> Result<Arc<Compiled>, String> {
        if let Some(known) = self.entries.lock().get(&source) {
            known.mark_used();
            return Ok(known.clone());
        }
        let program = Program::compile(&source)?;
        let source = Arc::new(source);
        let compiled = Compiled {
            source: source.clone(),
            bytes: program.bytes(),
            program: ArcSwapOption::from_pointee(program),
            recompiling: Mutex::default(),
            clock: self.clock.clone(),
            used_at: AtomicU64::new(self.clock.load(Relaxed)),
        };
        Ok(self.entries.lock().entry(source).or_insert_with(|| Arc::new(compiled)).clone())
    }

    /// Evicts the programs of no rule set first, and then those that were last used before the tick `busy_since`.
    fn evict_down_to(&self, bytes_max: u64, busy_since: u64) {
        let mut entries: Vec<Arc<Compiled>> = self.entries.lock().values().cloned().collect();
        let mut bytes: u64 = entries.iter().map(|entry| entry.program_bytes()).sum();
        if bytes <= bytes_max {
            return;
        }
        // The map and `entries` hold one reference each. The keys are read once, because scans change them meanwhile.
        let order = |entry: &Arc<Compiled>| (Arc::strong_count(entry) > 2, entry.used_at.load(Relaxed));
        entries.sort_by_cached_key(order);
        for entry in entries {
            if bytes <= bytes_max || order(&entry) >= (true, busy_since) {
                return;
            }
            bytes = bytes.saturating_sub(entry.program_bytes());
            entry.program.store(None);
        }
    }
}

impl Holder for ProgramCache {
    fn bytes(&self) -> u64 {
        self.entries.lock().values().map(|entry| (ENTRY_BYTES + entry.source.bytes()) as u64 + entry.program_bytes()).sum()
    }

    fn set_limit(&self, bytes: u64) {
        let now = self.clock.fetch_add(1, Relaxed);
        self.entries.lock().retain(|_, entry| Arc::strong_count(entry) > 1 || now < entry.used_at.load(Relaxed) + UNUSED_TICKS_MAX);
        let busy_since = if bytes == 0 { u64::MAX } else { now.saturating_sub(BUSY_TICKS) };
        self.evict_down_to(bytes.max(CACHE_BYTES_MIN), busy_since);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pattern(cache: &ProgramCache, source: &str) -> Arc<Compiled> {
        cache.entry(Source::Pattern(source.to_owned())).unwrap()
    }

    #[test]
    fn equal_sources_share_one_program_until_nothing_uses_it() {
        let cache = ProgramCache::default();
        let first = pattern(&cache, r"\w{8}@");
        let bytes = cache.bytes();
        assert!(Arc::ptr_eq(&first, &pattern(&cache, r"\w{8}@")) && cache.bytes() == bytes);
        (0..=UNUSED_TICKS_MAX).for_each(|_| cache.set_limit(u64::MAX));
        assert_eq!(cache.bytes(), bytes);
        drop(first);
        cache.set_limit(u64::MAX);
        assert_eq!(cache.bytes(), 0);
    }

    #[test]
    fn an_unused_program_is_evicted_and_a_busy_one_stays() {
        let cache = ProgramCache::default();
        let busy = pattern(&cache, "a+b");
        cache.set_limit(u64::MAX);
        let unused = Arc::downgrade(&pattern(&cache, "c+d"));
        cache.evict_down_to(0, 0);
        assert!(busy.program(false).is_some() && unused.upgrade().unwrap().program(false).is_none());
    }

    #[test]
    fn the_least_recently_used_program_is_evicted_and_compiled_again() {
        let cache = ProgramCache::default();
        let old = pattern(&cache, "a+b");
        cache.set_limit(u64::MAX);
        let new = pattern(&cache, "c+d");
        cache.evict_down_to(new.program_bytes(), u64::MAX);
        assert!(old.program(false).is_none() && new.program(false).is_some());
        assert!(old.program(true).unwrap().is_match("xAAB"));
        assert!(old.program(false).is_some());
    }
}
