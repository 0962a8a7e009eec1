//! Tests of the devices through their public interface.

mod disk;
mod lab;
mod network;
mod network_properties;
