//! Lets plain `cargo build` link the extension module on macOS.

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    // The interpreter supplies Python's symbols when it loads the module. Apple's linker must be told so.
    if std::env::var_os("CARGO_CFG_TARGET_OS").is_some_and(|system| system == "macos") {
        println!("cargo::rustc-cdylib-link-arg=-Wl,-undefined,dynamic_lookup");
    }
}
