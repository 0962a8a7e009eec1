//! The report as a page without scripts: the verdict, the causes, the table, and the story of each test with a finding.

use rcsim_report::markup::{document, text};

use super::causes::Cause;
use super::{Report, story, title};
use crate::{TestOutcome, TestResult};

const STYLE: &str = "
body { margin: 0 auto; padding: 1rem; max-width: 64rem; font: 1rem/1.5 system-ui; background: var(--paper); color: var(--ink) }
.wide { overflow-x: auto }
table { border-collapse: collapse; width: 100%; font-size: .9rem }
th, td { border: 1px solid var(--line); padding: .1rem .5rem; text-align: center }
thead th { background: var(--shade) }
tbody th { text-align: left; font-weight: normal; white-space: nowrap }
td a { display: block; color: inherit }
.passed { color: var(--good); background: var(--good-tint) }
.remark { color: var(--warn); background: var(--warn-tint) }
.failed { color: var(--bad); background: var(--bad-tint); font-weight: bold }
.expected-failure, .not-judged, .inconclusive { color: var(--soft); background: var(--shade) }
.verdict { padding: .6rem 1rem; border-radius: var(--round) }
section { margin: 1rem 0; padding: 0 1rem 1rem; background: var(--card); border-radius: var(--round); overflow-wrap: anywhere }
section:target { outline: 2px solid var(--accent) }
h2 { padding-top: .8rem; font-size: 1.1rem }
pre { white-space: pre-wrap; padding: .6rem; background: var(--shade); font-size: .85rem }
";

impl Report<'_> {
    /// The report as an HTML file.
    pub fn page(&self) -> String {
        let client = text(&self.client());
        let conclusion = self.conclusion();
        let conclusion: Vec<String> = conclusion.iter().rev().map(|line| text(line)).collect();
        let options = self.results.greeting.options.as_deref().unwrap_or("the defaults");
        let mut told: Vec<_> = self.results.tests.iter().enumerate().collect();
        told.retain(|(_, result)| result.outcome() != TestOutcome::Passed);
        told.sort_by_key(|(_, result)| result.outcome() != TestOutcome::Failed);
        let sections: String = told.into_iter().map(|(index, result)| self.section(index, result)).collect();
        let causes: String = self.causes().iter().map(|cause| self.cause_section(cause)).collect();
        let content = format!(
            "<h1>{client}</h1>\n<p class=\"verdict {}\">{}</p>\n<p>Options: {}. Servers: {}.</p>\n{causes}{}{sections}",
            self.verdict().name(),
            conclusion.join("<br>"),
            text(options),
            text(self.servers),
            self.html_table()
        );
        document(&format!("{}: rcsim test-client", self.client()), STYLE, &content)
    }

    fn cause_section(&self, cause: &Cause<'_>) -> String {
        let traceback: String = cause.finding.traceback.iter().map(|line| text(line) + "\n").collect();
        let traceback = if traceback.is_empty() { traceback } else { format!("<pre>{traceback}</pre>") };
        let advice = self.advice(cause.example, cause.finding).map(|it| format!("what usually helps: {it}"));
        let notes: String =
            cause.reach().iter().chain(&advice).map(|it| format!("<p>{}</p>", text(it))).collect();
        format!(
            "<section><h2>{}</h2><p>{}</p>{traceback}{notes}<pre>{}</pre></section>\n",
            cause.heading(),
            text(&cause.example_line()),
            text(&(self.command)(&cause.example.test)),
        )
    }

    fn html_table(&self) -> String {
        let cell =
            |index: &Option<usize>| match index.map(|index| (index, self.results.tests[index].outcome())) {
                None => "<td title=\"not run\">-</td>".to_owned(),
                Some((_, TestOutcome::Passed)) => "<td class=\"passed\">ok</td>".to_owned(),
                Some((index, outcome)) => {
                    let name = outcome.name();
                    let word = outcome.cell();
                    format!("<td class=\"{name}\" title=\"{name}\"><a href=\"#test-{index}\">{word}</a></td>")
                }
            };
        let row = |(name, cells): (String, Vec<_>)| {
            format!("<tr><th>{name}</th>{}</tr>\n", cells.iter().map(cell).collect::<String>())
        };
        let headings: String = self.columns().iter().map(|it| format!("<th>{}</th>", it.name())).collect();
        match self.rows(&self.columns()).into_iter().map(row).collect::<String>() {
            rows if rows.is_empty() => rows,
            rows => format!(
                "<div class=\"wide\"><table><thead><tr><th>situation</th>{headings}</tr></thead>\n<tbody>\n{rows}</tbody></table></div>\n"
            ),
        }
    }

    fn section(&self, index: usize, result: &TestResult) -> String {
        let findings = result.findings.iter().map(|finding| {
            let word = if finding.is_failure { "Failed" } else { "Remark on" };
            format!("<p><b>{word} {}:</b> {}</p>", finding.check.name(), text(&finding.text))
        });
        let obstacle = result.obstacle.iter().map(|why| format!("<p><b>Not judged:</b> {}</p>", text(why)));
        let descriptions: Vec<&str> = result.test.situations.iter().map(|it| it.description).collect();
        let story: String = story(result, false).iter().map(|line| text(line) + "\n").collect();
        format!(
            "<section id=\"test-{index}\"><h2>{}</h2><p>Situation: {}.</p>{}<pre>{story}</pre><pre>{}</pre></section>\n",
            text(&title(result)),
            text(&descriptions.join("; ")),
            findings.chain(obstacle).collect::<String>(),
            text(&(self.command)(&result.test)),
        )
    }
}
