//! The scenarios. Each one starts its own servers and returns a report.

pub(crate) mod drivers;
pub(crate) mod instructions;
pub(crate) mod latency;
pub(crate) mod layer;
pub(crate) mod memory;
pub(crate) mod python_instructions;
pub(crate) mod python_memory;
pub(crate) mod retry_storm;
pub(crate) mod storage;
pub(crate) mod throughput;
