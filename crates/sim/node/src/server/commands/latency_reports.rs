//! LATENCY DOCTOR and LATENCY GRAPH: the samples of the latency monitor as readable text. The wording is our own.

use std::fmt::Write;

use rcsim_protocol::{Command, Reply};

use crate::context::Clock;
use crate::server::Server;
use crate::server::latency::EventSamples;
use crate::text::arguments::{ReplyResult, argument_for_error, text};

/// The length of the bar of the longest sample, in characters.
const WIDEST_BAR: i64 = 60;

impl Server {
    pub(crate) fn latency_doctor(&self) -> ReplyResult {
        let threshold_ms = self.settings.latency_monitor_threshold;
        let mut report = match threshold_ms {
            0 => "The latency monitor is off. CONFIG SET latency-monitor-threshold <ms> turns it on.\n"
                .to_owned(),
            _ => format!("The latency monitor records events of {threshold_ms} ms and more.\n"),
        };
        for (event, samples) in &self.latencies {
            report += &summarize_event(event, samples);
        }
        report += match self.latencies.is_empty() {
            true => "No event was recorded.\n",
            false => {
                "In a simulation only DEBUG SLEEP takes time. SLOWLOG GET shows the client that sent it.\n"
            }
        };
        Ok(Reply::verbatim(report))
    }

    /// LATENCY GRAPH: one bar for each sample, oldest first.
    pub(crate) fn latency_graph(&self, command: &Command, clock: Clock) -> ReplyResult {
        let event = text(command, 2);
        let now_s = clock.cached_s();
        let Some(samples) = self.latencies.get(event.as_str()) else {
            return Err(Reply::err(format_args!(
                "No samples available for event '{}'",
                argument_for_error(command, 2)
            )));
        };
        let longest_ms = samples.samples.iter().map(|(_, ms)| *ms).fold(1, i64::max);
        let mut graph = summarize_event(&event, samples);
        for (at_s, ms) in &samples.samples {
            let bar = "#".repeat((ms * WIDEST_BAR / longest_ms).max(1) as usize);
            writeln!(graph, "{:>6} s ago {ms:>6} ms {bar}", now_s - at_s).expect("a string takes all");
        }
        Ok(Reply::verbatim(graph))
    }
}

fn summarize_event(event: &str, samples: &EventSamples) -> String {
    let durations = samples.samples.iter().map(|(_, ms)| *ms);
    let count = durations.len() as i64;
    let least = durations.clone().min().unwrap_or(0);
    let most = durations.clone().max().unwrap_or(0);
    let mean = durations.sum::<i64>() / count.max(1);
    format!(
        "{event}: samples {count}, min {least} ms, mean {mean} ms, max {most} ms, max since reset {} ms\n",
        samples.longest_ms
    )
}
