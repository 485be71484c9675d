//! Tests for opening stores and using transactional mode through the facade.

#![cfg_attr(
    all(any(feature = "postgres", feature = "sqlite"), feature = "tower"),
    expect(clippy::unwrap_used, reason = "test helpers may panic")
)]

#[cfg(all(feature = "postgres", feature = "tower"))]
mod postgres;
#[cfg(all(feature = "sqlite", feature = "tower"))]
mod transactions;

#[cfg(feature = "sqlite")]
mod sqlite {
    use std::time::Duration;

    use oncekey::{Job, Jobs, StoreError};

    #[tokio::test]
    async fn open_creates_database_and_preserves_records() {
        let dir = tempfile::tempdir().unwrap();
        for replayed in [false, true] {
            let store = oncekey::sqlite::open(dir.path().join("oncekey.db")).unwrap();
            let jobs = Jobs::builder(store).build().await.unwrap();
            let job = Job::new("job", "acc-1", "k").unwrap();
            let output = jobs.run(job, |_| async { Ok::<_, std::io::Error>("done") }).await.unwrap();
            assert_eq!(output.result().unwrap(), "done");
            assert_eq!(output.is_replayed(), replayed);
            assert_eq!(jobs.shutdown(Duration::ZERO).await, 0);
        }
    }

    #[test]
    fn open_rejects_non_database_file() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("notes.txt");
        std::fs::write(&path, "not a database ".repeat(100)).unwrap();
        assert!(matches!(
            oncekey::sqlite::open(path).err(),
            Some(StoreError::Misconfigured(_) | StoreError::Corrupt(_))
        ));
    }
}
