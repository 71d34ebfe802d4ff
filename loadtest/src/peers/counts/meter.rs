//! Reads the selected counts of one node before and after a load.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Error, bail};

use super::super::usage::Snapshot;
use super::super::{Server, Testbed};
use super::callgrind::Callgrind;
use super::system_calls::Counter;
use super::{Count, allocations};
use crate::process;

pub struct Meter<'a> {
    counts: &'a [Count],
    /// The node's log.
    log: PathBuf,
    callgrind: Option<Callgrind>,
}

impl<'a> Meter<'a> {
    /// `folder` is the node's.
    pub fn new(counts: &'a [Count], folder: &Path) -> Result<Self, Error> {
        let callgrind = counts.contains(&Count::Instructions).then(|| Callgrind::new(folder)).transpose()?;
        Ok(Self { counts, log: folder.join("log"), callgrind })
    }

    /// The command prefix that the node must run with. Allocations are read with a resolution of `allocation_interval_bytes`.
    pub fn prefix(&self, allocation_interval_bytes: usize) -> Vec<String> {
        let mut prefix = Vec::new();
        if self.counts.contains(&Count::Allocations) {
            prefix.extend(["env".to_owned(), allocations::environment(allocation_interval_bytes)]);
        }
        prefix.extend(self.callgrind.iter().flat_map(Callgrind::prefix));
        prefix
    }

    /// Must precede the warm-up. Repeated calls have no effect.
    pub fn enable(&self, testbed: &Testbed) -> Result<(), Error> {
        self.callgrind.as_ref().map_or(Ok(()), |callgrind| callgrind.instrument(testbed.server.pid()))
    }

    /// Returns the counts per operation. `load` returns the number of operations, and must wait for the work that they defer.
    pub fn measure(
        &mut self,
        testbed: &mut Testbed,
        profile: Option<PathBuf>,
        load: impl FnOnce(&mut Testbed) -> Result<usize, Error>,
    ) -> Result<BTreeMap<Count, f64>, Error> {
        let pid = testbed.server.pid();
        // The metrics are read outside the other counts, which would include their cost.
        let metrics_before = self.metrics(testbed)?;
        self.callgrind.as_mut().map_or(Ok(()), |callgrind| callgrind.start(pid))?;
        let system_calls = self.counts.contains(&Count::SystemCalls).then(|| Counter::start(&[pid])).transpose()?;
        let allocations_before = self.allocations()?;
        let before = Snapshot::take(&testbed.server)?;

        let operations = load(testbed)?;

        let mut totals = BTreeMap::new();
        let mut printouts = 0;
        if self.counts.contains(&Count::ContextSwitches) {
            totals.insert(Count::ContextSwitches, Snapshot::take(&testbed.server)?.since(&before).context_switches);
        }
        if let Some((before, after)) = allocations_before.zip(self.allocations()?) {
            printouts = after.printouts - before.printouts;
            totals.insert(Count::Allocations, (after.allocations - before.allocations).saturating_sub(printouts));
        }
        if let Some(counter) = system_calls {
            totals.insert(Count::SystemCalls, counter.stop()?.saturating_sub(printouts));
        }
        if let Some(callgrind) = &mut self.callgrind {
            let (instructions, file) = callgrind.stop(pid)?;
            totals.insert(Count::Instructions, instructions);
            if let Some(profile) = profile {
                fs::copy(file, &profile).with_context(|| format!("cannot write {}", profile.display()))?;
            }
        }
        for (count, value) in self.metrics(testbed)? {
            totals.insert(count, value - metrics_before[&count]);
        }
        Ok(totals.into_iter().map(|(count, total)| (count, total as f64 / operations as f64)).collect())
    }

    fn metrics(&self, testbed: &Testbed) -> Result<BTreeMap<Count, u64>, Error> {
        let Server::Hubbub(node) = &testbed.server else { bail!("the meter needs a single node") };
        let runtime = process::runtime()?;
        let mut values = BTreeMap::new();
        for &count in self.counts {
            let Some(name) = count.metric() else { continue };
            values.insert(count, runtime.block_on(node.metric(name))? as u64);
        }
        Ok(values)
    }

    fn allocations(&self) -> Result<Option<allocations::Reading>, Error> {
        self.counts.contains(&Count::Allocations).then(|| allocations::read(&fs::read_to_string(&self.log)?)).transpose()
    }
}
