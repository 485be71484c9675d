//! Tests of the suite itself: completeness, negative controls and fault injection.

mod broken;
mod completeness;
mod controls;
mod faulty;
