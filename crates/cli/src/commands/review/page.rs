//! A review as a page, with a replay of each risk in a folder beside it.

use rcsim_lab::{Commands, Recording};
use rcsim_observe::Verdict;
use rcsim_report::markup::{document, text};
use rcsim_runner::{Keep, Options, Servers};

use super::{Review, report};
use crate::commands::test::page::in_url;
use crate::exit::CommandError;
use crate::interrupt;
use crate::output::destination::{Destination, OutputKind};
use crate::output::progress::Spinner;
use rcsim_explore::review::changes::ReviewAdvice;
use rcsim_explore::review::trials::{Risk, Standing};

const STYLE: &str = include_str!("page.css");

/// Writes the replays, and then the page.
pub(super) fn write(
    review: &Review<'_>,
    file: Destination,
    spinner: &Spinner<'_>,
) -> Result<(), CommandError> {
    // An outage without an end gets the whole width, and the longest other one most of it.
    let ended =
        review.risks.iter().map(|it| it.worst().figures).filter(|it| !it.stays_down && !it.keeps_failing);
    let scale_ns = ended.map(|it| it.down_ns.max(it.unserved_ns)).max().unwrap_or(0) / 4 * 5 + 1;

    let class = if review.verdict() == Verdict::Passed { "good" } else { "bad" };
    let title = format!("Review of {}", review.cluster.description());
    let mut content = format!(
        "<h1>{}</h1>\n<section><h2 class=\"{class}\">{}</h2>",
        text(&title),
        text(&report::verdict(review))
    );
    if !review.cluster.assumed.is_empty() {
        content += &format!("<p class=\"note\">Assumed: {}.</p>", text(&review.cluster.assumed.join("; ")));
    }
    content += "</section>\n";
    content.extend(review.advice.iter().map(|advice| advice_section(review, advice)));

    for risks in review.risks.chunk_by(|one, other| report::group(one) == report::group(other)) {
        content += &format!("<section><h2>{}</h2>\n", report::group(&risks[0]));
        for risk in risks {
            spinner.update_or_log(format!("recording the replay of {}", risk.situation.name));
            content += &risk_block(review, risk, scale_ns, write_replay(review, risk, &file)?.as_deref());
        }
        content += "</section>\n";
    }
    content += &format!("<section><h2>search</h2><p>{}.</p></section>\n", text(&report::search(review)));
    file.write(&document(&title, &[rcsim_explore::PAGE_STYLE, STYLE].concat(), &content))
}

/// The link to the replay; `None` if the page has no folder, or after Ctrl-C.
fn write_replay(
    review: &Review<'_>,
    risk: &Risk,
    page: &Destination,
) -> Result<Option<String>, CommandError> {
    if page.is_stream() {
        return Ok(None);
    }
    let go_on = || !interrupt::was_pressed();
    let scenario = &risk.situation.scenario;
    let worst = &risk.worst().run;
    let options = Options { keep: Keep::All, ..Options::seeded(worst.seed) };
    let mut recording = Recording::of(scenario);
    let (mut run, binaries) =
        rcsim_runner::run_with_servers(scenario, &options, &Servers::default(), &go_on, &mut recording)?;
    rcsim_runner::judge_on_model(&mut run, scenario, &options, rcsim_runner::Strictness::default(), &go_on);
    if !go_on() {
        return Ok(None);
    }
    run.impact.causes.clone_from(&worst.impact.causes);

    let mut folder = page.path().file_stem().unwrap_or_default().to_owned();
    folder.push("-replays");
    let name = format!("{}.html", risk.situation.name);
    let commands = Commands { again: review.command(risk), live: None };
    let replay = recording.page(run, scenario.clone(), &binaries, &commands);
    Destination::open(&page.path().with_file_name(&folder).join(&name), OutputKind::Page)?.write(&replay)?;
    Ok(Some(format!("{}/{name}", in_url(folder.as_encoded_bytes()))))
}

fn risk_block(review: &Review<'_>, risk: &Risk, scale_ns: u64, replay: Option<&str>) -> String {
    let worst = risk.worst();
    let figures = worst.figures;
    let [down, clients, lost] = report::cells(figures);
    let bar = |label: &str, is_endless: bool, ns: u64, words: &str| {
        let percent = if is_endless { 100 } else { (ns * 100).div_ceil(scale_ns).min(100) };
        format!("<tr><th>{label}</th><td><i style=\"width:{percent}%\"></i></td><td>{words}</td></tr>")
    };
    let class = match worst.standing {
        Standing::Harmed => "bad",
        Standing::Undecided | Standing::Accepted => "warn",
        Standing::Unharmed => "note",
    };
    let link = replay.map_or(String::new(), |url| format!(" <a href=\"{}\">Replay</a>", text(url)));
    format!(
        "<div class=\"risk\"><div><h3>{}</h3><p>Harmed in {} of {} runs.{link}</p></div>\
         <table class=\"{class}\">{}{}<tr><th>lost</th><td></td><td>{lost}</td></tr></table>\
         <details{}><summary>Cause and command</summary><p>{}</p><p><code>{}</code></p></details></div>\n",
        text(&risk.situation.scenario.name),
        risk.harmed_runs(),
        risk.trials.len(),
        bar("down", figures.stays_down, figures.down_ns, &down),
        bar("clients", figures.keeps_failing, figures.unserved_ns, &clients),
        if worst.standing >= Standing::Undecided { " open" } else { "" },
        text(&report::cause(&worst.run)),
        text(&review.command(risk)),
    )
}

fn advice_section(review: &Review<'_>, advice: &ReviewAdvice) -> String {
    let changes = advice.changes.iter().map(|it| {
        format!("<li><code>{}</code> The price: {}.</li>", text(&it.steps().join("; ")), text(&it.price))
    });
    let gains = report::gains(review, advice).into_iter().map(|(before, after)| {
        format!(
            "<dt>{}</dt><dd>{}</dd>",
            text(&before.situation.scenario.name),
            text(&report::difference(before, after))
        )
    });
    format!(
        "<section><h2>what to change</h2><ul>{}</ul><h3>{}</h3><dl>{}</dl><p><code>{}</code></p></section>\n",
        String::from_iter(changes),
        text(&report::remainder(advice)),
        String::from_iter(gains),
        text(&review.command_with(advice)),
    )
}
