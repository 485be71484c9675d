//! Tests of the suite itself: completeness, negative controls and fault injection.

mod completeness;
mod controls;
mod faulty;
