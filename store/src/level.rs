//! The feature level recorded in the store, which keeps older releases away from formats that they would damage.

use schema::future::boxed;
use schema::level::FeatureLevel;
use schema::record::StoredLevel;

use crate::{Error, Expect, Put, Records, RecordsExt, retry_unknown};

/// Errors: `Unusable` if this build is too old for the data.
pub async fn read(records: &dyn Records) -> Result<FeatureLevel, Error> {
    boxed(async move {
        let (level, _) = fetch(records).await?;
        if level > FeatureLevel::CURRENT {
            let supported = FeatureLevel::CURRENT;
            return Err(Error::Unusable(format!(
                "the data is at feature level {level}, but this release supports {supported}; upgrade hubbub"
            )));
        }
        Ok(level)
    })
    .await
}

/// Records the level durably, unless a higher one is stored. From then on, releases with a lower level cannot open the store.
pub async fn raise(records: &dyn Records, level: FeatureLevel) -> Result<(), Error> {
    if level > FeatureLevel::BASE {
        retry_unknown(|| records.refuse_base_level()).await?;
    }
    let row = StoredLevel { level };
    loop {
        let (stored, expect) = fetch(records).await?;
        if stored >= level || matches!(retry_unknown(|| records.store(&row, expect)).await?, Put::Done { .. }) {
            return Ok(());
        }
    }
}

async fn fetch(records: &dyn Records) -> Result<(FeatureLevel, Expect), Error> {
    let row = retry_unknown(|| records.fetch::<StoredLevel>(StoredLevel::key_of())).await?;
    Ok(row.map_or((FeatureLevel::BASE, Expect::Absent), |(row, version)| (row.level, Expect::Version(version))))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::SimStore;

    #[tokio::test]
    async fn the_level_only_rises_and_a_newer_one_is_refused() {
        let store = SimStore::default();
        assert_eq!(read(&store).await, Ok(FeatureLevel::BASE));
        raise(&store, FeatureLevel::CURRENT).await.unwrap();
        raise(&store, FeatureLevel::BASE).await.unwrap();
        assert_eq!(read(&store).await, Ok(FeatureLevel::CURRENT));
        raise(&store, FeatureLevel(99)).await.unwrap();
        assert!(read(&store).await.unwrap_err().to_string().contains("feature level 99"));
    }
}
