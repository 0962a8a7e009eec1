//! Tests of input files in the encodings that editors and Windows write.

use std::fs;

use crate::binary::{CommandOutput, path, rcsim, scratch};

const SCENARIO: &str = "{ \"name\": \"größer 🦀\",\n\"until\": \"1s\" }\n";
const LOG: &str = "900:M 22 Dec 2026 21:39:24.442 # Cluster state changed: fail\n";
const COMPOSE: &str = "services:\n  a: {image: 'redis:7.0', command: redis-server --cluster-enabled yes}\n";
const FUZZER: &str = include_str!("../../../../tests/data/fuzzer/chaos.yaml");

fn utf16(text: &str, unit: fn(u16) -> [u8; 2]) -> Vec<u8> {
    text.encode_utf16().flat_map(unit).collect()
}

fn on_file(command: &[&str], name: &str, bytes: &[u8]) -> CommandOutput {
    let file = scratch(name);
    fs::write(&file, bytes).expect("a scratch file");
    rcsim(&[command, &[path(&file)]].concat())
}

#[test]
fn a_file_means_the_same_however_it_was_saved() {
    for (command, name, text) in [
        (["plan"].as_slice(), "encoded.json", SCENARIO),
        (&["plan"], "encoded-compose.yaml", COMPOSE),
        (&["plan"], "encoded-fuzzer.yaml", FUZZER),
        (&["import", "logs"], "encoded.log", LOG),
    ] {
        let expected = on_file(command, name, text.as_bytes());
        assert_eq!(expected.code, 0, "{}", expected.stderr);
        let windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
        for bytes in [
            text.replace('\n', "\r").into_bytes(),
            utf16(&windows, u16::to_le_bytes),
            utf16(&windows, u16::to_be_bytes),
            windows.into_bytes(),
        ] {
            let found = on_file(command, name, &bytes);
            assert_eq!(found.stdout, expected.stdout, "{name}: {}", found.stderr);
        }
    }
}

#[test]
fn what_is_no_text_is_refused_with_the_way_out() {
    let plan = ["plan"].as_slice();
    let logs = ["import", "logs"].as_slice();
    for (command, bytes, expected) in [
        (plan, utf16(SCENARIO, u16::to_le_bytes), "iconv -f UTF-16LE"),
        (plan, utf16(SCENARIO, u16::to_be_bytes), "UTF-16BE"),
        (plan, b"\xff\xfe\0\0{\0\0\0".to_vec(), "it is not UTF-8"),
        (plan, b"\xef\xbb\xbf{\n \"name\": \"gr\xf6\xdfer\"".to_vec(), "line 2 has the byte 0xf6"),
        (logs, utf16(LOG, u16::to_le_bytes), "iconv -f UTF-16LE"),
        (logs, b"\x28\xb5\x2f\xfd\x04\x58".to_vec(), "unzstd"),
    ] {
        let ended = on_file(command, "no-text", &bytes);
        assert_eq!(ended.code, 2, "{expected}");
        let message = ended.stderr.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(message.contains(expected), "{message}");
    }
}
