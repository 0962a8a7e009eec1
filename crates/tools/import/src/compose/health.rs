//! Health checks. Each becomes a script that ends with 0 when its container is healthy, and fails when Docker would
//! call the container unhealthy.

use std::collections::BTreeSet;

use rcsim_protocol::Gather;
use rcsim_scenario::{CANNOT_CONTINUE, Script, TextRange, TreeNode, code};
use rcsim_shell::Dialect;

use super::container::Project;
use super::rehearsal::{Rehearsal, rehearse};
use super::{Import, plain, script};

/// Docker's defaults.
const INTERVAL_MS: u64 = 30_000;
const START_INTERVAL_MS: u64 = 5_000;
const RETRIES: u64 = 3;

/// The `healthcheck` of a service.
pub(super) struct HealthCheck {
    /// The test as a script.
    test: String,
    place: TextRange,
    interval_ms: u64,
    retries: u64,
    /// The interval and the number of the checks in the start period, whose failures do not count.
    start_interval_ms: u64,
    start_checks: u64,
}

/// The way to tell that a container is healthy.
#[derive(Default)]
pub(super) enum Health {
    /// Nobody waits for it, or its check is passed over.
    #[default]
    Assumed,
    /// The container is healthy when its own script has done its work.
    AfterScript,
    /// The script of its check, and the rehearsal of the test.
    Checked(String, Box<Rehearsal>),
}

/// Reads the health check of a service; `None` if it has none.
pub(super) fn read(service: &TreeNode) -> Option<HealthCheck> {
    let check = service.get("healthcheck")?;
    let text = |key: &str| check.get(key).and_then(plain);
    if text("disable").is_some_and(|it| it == "true") {
        return None;
    }
    let node = check.get("test")?;
    let words: Vec<String> = node.elements().iter().filter_map(plain).collect();
    let test = match words.split_first() {
        None => plain(node)?,
        Some((kind, rest)) if kind == "CMD" => shell_words::join(rest),
        // Further elements are arguments of `sh -c`.
        Some((kind, rest)) if kind == "CMD-SHELL" => rest.first()?.clone(),
        Some(_) => return None,
    };
    let duration = |key: &str| text(key).and_then(|text| milliseconds(&text)).filter(|ms| *ms > 0);
    let start_interval_ms = duration("start_interval").unwrap_or(START_INTERVAL_MS);
    Some(HealthCheck {
        test,
        place: node.place,
        interval_ms: duration("interval").unwrap_or(INTERVAL_MS),
        retries: text("retries").and_then(|it| it.parse().ok()).filter(|it| *it > 0).unwrap_or(RETRIES),
        start_interval_ms,
        start_checks: duration("start_period").unwrap_or(0).div_ceil(start_interval_ms),
    })
}

/// A duration such as `1m30s` or `0.5s`.
fn milliseconds(text: &str) -> Option<u64> {
    let mut total_us = 0_u64;
    let mut rest = text;
    while !rest.is_empty() {
        let (number, after) = rest.split_at(rest.find(char::is_alphabetic)?);
        let (unit, after) = after.split_at(after.find(|it: char| !it.is_alphabetic()).unwrap_or(after.len()));
        let units = [("h", 3_600_000), ("m", 60_000), ("s", 1_000), ("ms", 1), ("us", 0), ("ns", 0)];
        let (_, factor) = units.into_iter().find(|(name, _)| *name == unit)?;
        let (whole, part) = number.split_once('.').unwrap_or((number, ""));
        let thousandths: u64 = format!("{whole}{part:0<3.3}").parse().ok()?;
        (total_us, rest) = (total_us.saturating_add(thousandths.saturating_mul(factor)), after);
    }
    Some(total_us / 1_000)
}

impl HealthCheck {
    /// The time until the first check.
    pub(super) fn first_ms(&self) -> u64 {
        if self.start_checks > 0 { self.start_interval_ms } else { self.interval_ms }
    }

    /// The time until the container is healthy or unhealthy, at the latest.
    pub(super) fn longest_ms(&self) -> u64 {
        let starting = self.start_checks.saturating_mul(self.start_interval_ms);
        starting.saturating_add(self.retries.saturating_mul(self.interval_ms))
    }

    fn script(&self, test: &str, container: &str, sh: Option<Dialect>) -> String {
        let checks = |count: u64, interval_ms: u64| {
            format!(
                "try=0; while [ $((try += 1)) -le {count} ]; do sleep {}.{:03}; check && exit 0; done;\n",
                interval_ms / 1_000,
                interval_ms % 1_000
            )
        };
        let starting = if self.start_checks > 0 {
            checks(self.start_checks, self.start_interval_ms)
        } else {
            String::new()
        };
        format!(
            "{}check() (\n{}\n);\n{starting}{}echo 'rcsim: the container {container} is unhealthy: its health check failed {} times \
             in a row, so the services that wait for it do not start' >&2;\nexit {CANNOT_CONTINUE}",
            script::first_line(sh),
            test.trim(),
            checks(self.retries, self.interval_ms),
            self.retries,
        )
    }
}

impl Project<'_> {
    /// Decides for each container how its health is told.
    pub(super) fn plan_health_checks(&mut self, import: &mut Import<'_>) {
        let waits = self.file.services.iter().flat_map(|service| &service.waits_for);
        let awaited: BTreeSet<&str> = waits
            .filter(|(_, condition)| condition == "service_healthy")
            .map(|(name, _)| name.as_str())
            .gather();
        for index in 0..self.containers.len() {
            self.containers[index].health = self.health_of(index, &awaited, import);
            import.hold_errors(self.containers[index].service);
        }
    }

    fn health_of(&self, index: usize, awaited: &BTreeSet<&str>, import: &mut Import<'_>) -> Health {
        let container = &self.containers[index];
        let service = container.service;
        let is_awaited = awaited.contains(service.name.as_str());
        let has_nodes = self.has_nodes(index);
        if !has_nodes && container.script.is_none() {
            return Health::Assumed;
        }
        let Some(check) = &service.health else {
            if is_awaited && service.build.is_none() && container.start.system.official.is_some() {
                let message = format!(
                    "a service waits until \"{}\" is healthy, which has no health check",
                    service.name
                );
                let help = "add a healthcheck, or wait for service_started";
                import.error(code::NOT_COMPOSE, service.place, message).help(help);
            }
            return Health::Assumed;
        };
        // Some files create the cluster in a health check.
        let forms = script::mentions_forming(&check.test);
        if !is_awaited && !forms {
            return Health::Assumed;
        }
        let test = script::with_addresses(&check.test, service);
        let mut stage = container.stage();
        stage.network.is_private = false;
        let rehearsal = rehearse(&(script::first_line(stage.system.sh) + &test), &stage, import.surroundings);
        if let Some(program) = rehearsal.lacking.first()
            && rehearsal.status() != Some(0)
        {
            let message = format!(
                "\"{}\" never becomes healthy: the image {} has no {program}",
                service.name, stage.system.name
            );
            return refuse(code::NOT_COMPOSE, check.place, message, import);
        }
        let reads_marker =
            rehearsal.missing_files.iter().any(|path| container.rehearsal.written.contains_key(path));
        if reads_marker || (!has_nodes && container.rehearsal.status().is_some()) {
            let what = format!(
                "the health check of {}: it is assumed to be healthy when its script is done",
                service.name
            );
            import.ignore(&what, check.place);
            return Health::AfterScript;
        }
        let asks_other = rehearsal.calls.iter().any(|call| self.other_server_of(container, call).is_some());
        let text =
            script::complete(&check.script(&test, &container.name, stage.system.sh), &rehearsal, &stage);
        let unknown = Script::new(&script::with_late_lookup(&text)).err().map(|error| error.message);
        match rehearsal.refusal().map(str::to_owned).or(unknown) {
            Some(why) => refuse(
                code::NOT_SIMULATED,
                check.place,
                format!("this health check cannot be run: {why}"),
                import,
            ),
            None if asks_other => {
                import.ignore(
                    &format!("the health check of {}, which asks a server without a cluster", service.name),
                    check.place,
                );
                Health::Assumed
            }
            None => Health::Checked(text, Box::new(rehearsal)),
        }
    }
}

/// Reports an error once, although several services may share the check.
fn refuse(code: code::Code, place: TextRange, message: String, import: &mut Import<'_>) -> Health {
    import.error_once(code, place, message);
    Health::Assumed
}

#[cfg(test)]
mod tests {
    #[test]
    fn durations_have_several_units_and_fractions() {
        let read = ["1m30s", "0.5s", "250ms", "1h", "5", "2x"].map(super::milliseconds);
        assert_eq!(read, [Some(90_000), Some(500), Some(250), Some(3_600_000), None, None]);
    }
}
