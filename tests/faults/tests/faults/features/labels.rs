//! Label searches return the same runs on every store.

use crate::harness::with_one_worker;
use crate::steps::Failed;
use saga_core::store::{LabelFilter, Page, RunQuery};
use saga_core::{RunOutcome, Saga, Timestamp, now, saga, start_detached};
use saga_faults::wait_until;

const DAY: i64 = 86_400_000_000;

#[saga(version = 1, owner = "me", labels(name: String = name, sum: i64 = sum, due: Option<Timestamp> = (sum > 0).then(|| Timestamp(sum * DAY))))]
pub async fn entry(cx: &mut Saga, name: String, sum: i64) -> Result<(String, i64), Failed> {
    now(cx).await;
    Ok((name, sum))
}

#[saga(version = 1, owner = "me")]
pub async fn starter(cx: &mut Saga) -> Result<(), Failed> {
    start_detached(cx, entry("detached".to_owned(), 0)).await;
    Ok(())
}

#[test]
fn runs_are_found_by_text_number_and_time_labels() {
    with_one_worker(async |store, remote| {
        let (client, long) = (store.client(), "\u{e4}".repeat(5_000));
        let names = ["Anna", "anna", "17", "a'%_\\\0\n\u{1e}", &long, &format!("{long}!")];
        for (number, (name, sum)) in names.into_iter().zip([-20, -3, 9, 10, 17, 200]).enumerate() {
            client.start(entry(name.to_owned(), sum)).key(number.to_string()).await.unwrap();
        }
        let keys = async |labels: &[LabelFilter]| {
            let found = client
                .query_runs(labels.iter().cloned().fold(RunQuery::default(), RunQuery::label), Page::first(99))
                .await
                .unwrap();
            let mut keys: Vec<String> = found.into_iter().map(|run| run.key).collect();
            keys.sort_unstable();
            keys.concat()
        };
        for (number, name) in names.into_iter().enumerate() {
            assert_eq!(keys(&[entry::name().is(name)]).await, number.to_string());
        }
        assert_eq!(keys(&[entry::sum().within(-3..17)]).await, "123");
        assert_eq!(keys(&[entry::sum().within(..=9), entry::due().within(..)]).await, "2");
        for (filter, found) in [
            ("name=17", "2"),
            ("sum=17", "4"),
            (" sum > 9 ", "345"),
            ("sum<=-3", "01"),
            ("due>=1970-01-11", "345"),
            ("due<1970-01-11T00:00:00Z", "2"),
            ("unknown=17", ""),
        ] {
            assert_eq!(keys(&[filter.parse().unwrap()]).await, found, "{filter}");
        }
        for invalid in ["name", "=17", "sum>many", "a b=1"] {
            invalid.parse::<LabelFilter>().unwrap_err();
        }

        let _worker = store.worker(&remote, |engine| engine.saga::<entry>().saga::<starter>()).await;
        assert_eq!(client.start(starter()).await.unwrap().outcome().await.unwrap(), RunOutcome::Completed(()));
        wait_until!(keys(&[entry::name().is("detached")]).await.ends_with(":entry"));
    });
}
