//! The host of a server binary, tested with a fake binary that follows a script and records its inputs.

mod disk;
mod network;
mod process;
mod replies;
mod scripted_binary;
