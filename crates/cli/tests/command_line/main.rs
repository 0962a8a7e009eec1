//! Tests of the `rcsim` command: the built binary, its output and exit codes.
//!
//! | Module | What it tests |
//! |---|---|
//! | `running` | `rcsim run`: formats, options, seeds, the reproduction line, standard input, broken pipes |
//! | `judging` | one exit code after the other, each by a small scenario |
//! | `earned` | what a pass needs: evidence, no lasting harm, and assumptions that do not decide it |
//! | `unjudged` | invariants that were not judged, in every format and in sweeps; `--require-judged` |
//! | `answers` | the last lines of a report, checked against the history of the clients |
//! | `widths` | many commands at a narrow terminal |
//! | `exploring` | `rcsim explore`: threads, budgets, Ctrl-C, what is kept |
//! | `false_alarms` | runs that must not fail, or not for that reason |
//! | `stored_commands` | the commands that `--resume` and `merge` print after a scenario has changed |
//! | `worst` | `rcsim explain` without options |
//! | `asking` | `rcsim explain` and `rcsim diff` |
//! | `learning`, `learning_at_terminal` | `rcsim learn` |
//! | `serving`, `real_servers` | `rcsim serve`; with `--bus` |
//! | `testing`, `testing_suites` | `rcsim test`; its budget, causes, flaky tests and secrets |
//! | `secrets` | inherited values and passwords in all outputs |
//! | `testing_clients` | `rcsim test-client` |
//! | `server_binaries`, `server_refusals` | `--server`: with binaries, and the errors that need none |
//! | `program_reports` | the report of a failed program, and `--requests` |
//! | `replays` | the pages that `rcsim test --html` writes for its findings |
//! | `programs` | `-- PROGRAM`, `--allow-exec` and `--env` |
//! | `programs_with_children` | subprocesses, gaps, and a seed in other surroundings |
//! | `shrinking` | `rcsim shrink` and `rcsim pin` |
//! | `looking_up` | `check`, `plan`, `list`, `schema`, `bench`, `completions`, `man` |
//! | `compose_projects` | `-f`, `COMPOSE_FILE`, links out of mounts, passwords in all outputs |
//! | `documented`, `pages` | the commands in the manual; the output that it shows |
//! | `subcommands` | the page that is generated from the help |
//! | `files` | pipes, new folders, two processes in one sweep |
//! | `encodings` | input files in UTF-16, with a byte order mark, or with invalid bytes |
//! | `overwriting`, `output_kinds`, `signals` | outputs that would replace other files; the rule for each option; SIGTERM and SIGHUP |
//! | `options` | options without effect, and unusual combinations that work |
//! | `consistency` | options and formats that commands share, hints, and the terms that reports print |
//! | `grading` | `grade` with what a class hands in |
//! | `traces` | `--trace` for Perfetto and Wireshark |
//! | `texts` | names with control characters of terminals, shells and browsers |
//! | `compatibility` | command lines, files and clients that were written by or for earlier releases |
//! | `binary` | the binary, and where its files go |

mod ablating;
mod advice;
mod answers;
mod asking;
mod binary;
mod bulk;
mod causes;
#[path = "../../../../tests/compatibility/command_line.rs"]
mod compatibility;
#[path = "../../../../tests/compatibility/0.3/command_line.rs"]
mod compatibility_0_3;
#[path = "../../../../tests/compatibility/0.4/command_line.rs"]
mod compatibility_0_4;
#[path = "../../../../tests/compatibility/0.5/class/grades.rs"]
mod compatibility_0_5_class;
#[path = "../../../../tests/compatibility/0.5/search/stored.rs"]
mod compatibility_0_5_search;
#[path = "../../../../tests/compatibility/0.6/stored.rs"]
mod compatibility_0_6;
#[path = "../../../../tests/compatibility/0.7/stored.rs"]
mod compatibility_0_7;
#[path = "../../../../tests/compatibility/0.8/stored.rs"]
mod compatibility_0_8;
mod compose_projects;
#[cfg(unix)]
mod consistency;
mod controllers;
mod documented;
mod doors;
mod earlier_versions;
mod earned;
mod encodings;
mod exploring;
mod false_alarms;
mod files;
mod fixes;
#[path = "../../../../tests/golden/compare.rs"]
mod golden_file;
mod grading;
mod harms;
mod judging;
mod known_differences;
mod learning;
#[cfg(target_os = "linux")]
mod learning_at_terminal;
#[cfg(unix)]
mod limits;
mod link_memory;
mod looking_up;
mod lost_data;
mod model_checking;
mod one_screen;
#[cfg(unix)]
mod options;
#[cfg(unix)]
mod output_kinds;
#[cfg(unix)]
mod overwriting;
#[cfg(unix)]
mod pages;
mod passwords;
#[path = "../../../../tests/support/patience.rs"]
mod patience;
#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
mod program_reports;
#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
mod programs;
#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
mod programs_with_children;
#[path = "../../../../tests/support/random.rs"]
mod random;
#[cfg(unix)]
#[path = "../../../../tests/support/real_server.rs"]
mod real_server;
#[cfg(unix)]
mod real_servers;
#[cfg(target_os = "linux")]
mod redis_conf;
#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
mod replays;
#[cfg(target_os = "linux")]
mod reruns;
#[cfg(target_os = "linux")]
mod results;
#[cfg(unix)]
mod reviewing;
mod runaways;
mod running;
#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
mod secrets;
#[cfg(target_os = "linux")]
mod server_binaries;
mod server_refusals;
mod serving;
mod shrinking;
#[cfg(target_os = "linux")]
mod signals;
#[path = "../../../../tests/support/small_scenarios.rs"]
mod small_scenarios;
#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
mod standalone_servers;
mod starting;
#[cfg(unix)]
mod stored_commands;
mod subcommands;
#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
mod testing;
#[cfg(unix)]
mod testing_clients;
#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
mod testing_suites;
mod texts;
mod traces;
mod unjudged;
mod verdicts;
#[cfg(target_os = "linux")]
mod widths;
mod worst;
