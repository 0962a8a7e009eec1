//! Keeps what rcsim does not simulate from counting as a program's fault.

use rcsim_observe::{ActionKind, Summary};
use rcsim_world::ServerError;

/// The number of the program's last lines that the error quotes.
const LINES_QUOTED: usize = 20;

/// Fails if a program has missed an expectation while none has met a fault, and any has met a gap. The gap of one
/// program, such as a web application, can make another one fail.
pub(crate) fn check(run: &Summary) -> Result<(), ServerError> {
    let applications = &run.applications;
    if applications.iter().all(|it| it.gaps.is_empty()) || applications.iter().any(|it| it.has_met_fault) {
        return Ok(());
    }
    let failure = run.findings.iter().find_map(|finding| {
        let id = finding.facts.entry.as_deref()?;
        run.faults.iter().find(|it| it.id == id && it.kind == Some(ActionKind::Exec))?;
        Some((finding, run.programs.iter().rfind(|program| program.id == id)?))
    });
    let Some((finding, program)) = failure else { return Ok(()) };
    let name = &program.terminal;
    let output = program.shown();
    let mut lines =
        vec![format!("{name} met no fault but failed, perhaps because of what rcsim does not simulate:")];
    for application in applications {
        lines.extend(application.gaps.iter().map(|gap| format!("    {}: {gap}", application.name)));
    }
    lines.push(format!("The failure: {}", finding.text));
    lines.extend((!output.is_empty()).then(|| format!("The output of {name} ends with:")));
    let hidden = output.lines().count().saturating_sub(LINES_QUOTED);
    lines.extend(output.lines().skip(hidden).map(|line| format!("    {line}")));
    lines.push(
        "A program gets few of your variables; pass others with `--env NAME`. `rcsim serve` works with any program, in \
         real time."
            .to_owned(),
    );
    Err(ServerError::Refused(lines.join("\n")))
}
