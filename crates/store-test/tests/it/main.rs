//! The suite against itself: its list is complete, broken stores are caught, and the faulty store fails as told.

mod broken;
mod controls;
mod faulty;
mod listed;
mod transactions;
