//! Cheaper forms of `Box::pin` and `timeout_at`, for the futures that every request creates.

use std::pin::Pin;
use std::task::{Context, Poll};

use pin_project_lite::pin_project;
use tokio::task::coop::unconstrained;
use tokio::time::{Instant, Sleep, sleep_until};

/// Like `Box::pin(create())`, but allocates first, so that a large future is built in place instead of being copied.
pub(crate) fn pin_in_place<F>(create: impl FnOnce() -> F) -> Pin<Box<F>> {
    Box::into_pin(Box::write(Box::new_uninit(), create()))
}

/// The deadline has passed.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Elapsed;

/// Like [`tokio::time::timeout_at`], but creates its timer only if `future` is not ready at once, as most steps of a
/// request are. It takes a pinned future, because moving one copies all of its state.
pub(crate) fn with_deadline<F: Future + Unpin>(deadline: Instant, future: F) -> WithDeadline<F> {
    WithDeadline { future, deadline, timer: None }
}

pin_project! {
    /// The future of [`with_deadline`].
    pub(crate) struct WithDeadline<F> {
        future: F,
        deadline: Instant,
        #[pin]
        timer: Option<Sleep>,
    }
}

impl<F: Future + Unpin> Future for WithDeadline<F> {
    type Output = Result<F::Output, Elapsed>;

    fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        let mut this = self.project();
        if let Poll::Ready(output) = Pin::new(this.future).poll(cx) {
            return Poll::Ready(Ok(output));
        }
        if this.timer.is_none() {
            this.timer.set(Some(sleep_until(*this.deadline)));
        }
        let timer = this.timer.as_pin_mut().expect("the timer was just set");
        // A busy future may use up the task's budget in every poll, which must not suspend the timer.
        Pin::new(&mut unconstrained(timer)).poll(cx).map(|()| Err(Elapsed))
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;
    use std::time::Duration;

    use super::*;

    #[tokio::test]
    async fn busy_future_times_out() {
        let busy = pin!(async {
            loop {
                tokio::task::coop::consume_budget().await;
            }
        });
        assert_eq!(with_deadline(Instant::now() + Duration::from_millis(1), busy).await, Err(Elapsed));
    }
}
