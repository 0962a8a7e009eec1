//! Formats a step of a lesson, for a terminal or as Markdown.

use rcsim_lab::lesson::focus::{is_discussed, is_first_owner};
use rcsim_lab::lesson::gossip::OpenedGossip;
use rcsim_lab::lesson::{legend, why_missed};
use rcsim_report::{LessonSection, Paint, Plain, Style, Tellers, aspect_within, wrap};
use rcsim_runner::{Lesson, LessonStop, NoStop};
use rcsim_scenario::{Answer, LessonStep, Question};

use super::screen::{Paragraph, Screen};
use crate::output::terminal::Ansi;

/// A step with its stop.
#[derive(Clone, Copy, Debug)]
pub(super) struct LessonPage<'p> {
    pub(super) lesson: &'p Lesson,
    pub(super) tellers: &'p Tellers,
    /// The index of the step in the run.
    pub(super) index: usize,
    /// Its number, and how many the lesson has; `None` for a stop after an action of the reader.
    pub(super) number: Option<(usize, usize)>,
    pub(super) step: &'p LessonStep,
    /// The message that the step opens.
    pub(super) message: Option<&'p OpenedGossip>,
    /// How to read its table, unless an earlier step has shown such a table.
    pub(super) legend: Option<&'static str>,
    /// Whether the page shows all events, instead of those that its step discusses.
    pub(super) has_all_events: bool,
}

impl LessonPage<'_> {
    fn stop(&self) -> Result<&LessonStop, &NoStop> {
        self.lesson.stops[self.index].as_ref()
    }

    fn title(&self) -> String {
        let time = self.stop().map(|stop| self.section(stop, usize::MAX).time()).ok();
        let number =
            self.number.map_or("your run".to_owned(), |(number, count)| format!("{number} of {count}"));
        std::iter::once(number).chain(time).collect::<Vec<_>>().join(", ")
    }

    fn section<'s>(&'s self, stop: &LessonStop, width: usize) -> LessonSection<'s> {
        let run = &self.lesson.run;
        LessonSection {
            run,
            tellers: self.tellers,
            records: &run.records[stop.since.clone()],
            until_ns: stop.state.at_ns,
            width,
        }
    }

    fn events(&self, section: &LessonSection<'_>, paint: &dyn Paint) -> Vec<String> {
        let run = &self.lesson.run;
        section.chosen_events(paint, &|record| {
            (self.has_all_events && !is_first_owner(record)) || is_discussed(self.step, record, run)
        })
    }

    /// The table of the step; empty if it has none.
    fn table(&self, stop: &LessonStop, width: usize) -> Vec<String> {
        let Some(side) = self.step.shows else { return Vec::new() };
        let names = &self.lesson.run.names;
        let mut lines = aspect_within(side, &stop.state, names, width);
        lines
            .extend(legend::masters_in(side, &stop.state, names).iter().flat_map(|it| wrap(it, width, "  ")));
        lines
    }

    fn says(&self) -> String {
        match self.stop() {
            Ok(_) => self.step.says.clone(),
            Err(missed) => why_missed(*missed, &self.step.moment),
        }
    }

    /// The text for a terminal. With `answered`, the correct answer follows the question.
    pub(super) fn text(&self, answered: bool, screen: Screen) -> Vec<Paragraph> {
        // What a command of the reader printed needs no title.
        let has_title = self.number.is_some() || self.step.shows.is_some();
        let title = has_title.then(|| vec![Ansi.paint(Style::Heading, &self.title())]);
        let mut parts: Vec<Paragraph> = title.into_iter().collect();
        let Ok(stop) = self.stop() else {
            parts.extend(wrapped(&self.says(), screen));
            return parts;
        };
        let section = self.section(stop, screen.width);
        parts.extend([self.events(&section, &Ansi), section.programs(&Ansi)]);
        parts.extend(wrapped(&self.says(), screen));
        parts.extend(self.message.map(|message| message.lines(screen.width)));
        parts.extend(wrapped(self.legend.unwrap_or_default(), screen));
        parts.push(self.table(stop, screen.width));
        parts.extend(self.step.question.iter().flat_map(|question| asked(question, answered, screen)));
        if !self.step.tries.is_empty() {
            let commands = self.step.tries.iter().map(|command| format!("  {command}"));
            parts.push(std::iter::once("Try:".to_owned()).chain(commands).collect());
        }
        parts
    }

    /// The Markdown text; the answer is collapsed.
    pub(super) fn markdown(&self) -> String {
        let mut parts = vec![format!("### {}", self.title())];
        let stop = self.stop().ok();
        let section = stop.map(|stop| self.section(stop, usize::MAX));
        parts.extend(
            section.iter().flat_map(|it| [block(&self.events(it, &Plain)), block(&it.programs(&Plain))]),
        );
        parts.push(self.says().replace('\n', "\n\n"));
        if let Some(stop) = stop {
            parts.extend(self.message.map(|message| block(&message.lines(usize::MAX))));
            parts.extend(self.legend.map(str::to_owned));
            parts.push(block(&self.table(stop, usize::MAX)));
            parts.extend(self.step.question.iter().flat_map(question));
            if !self.step.tries.is_empty() {
                parts.extend(["Try:".to_owned(), block(&self.step.tries)]);
            }
        }
        parts.retain(|part| !part.is_empty());
        format!("{}\n", parts.join("\n\n"))
    }
}

/// A question in Markdown.
fn question(question: &Question) -> Vec<String> {
    let answers = (1..).zip(&question.answers);
    let listed: Vec<String> =
        answers.clone().map(|(number, answer)| format!("{number}. {}", answer.says)).collect();
    let right = answers.filter(|(_, answer)| answer.is_right).map(|(number, answer)| {
        format!("<details><summary>The answer</summary>\n\n{number}: {}\n\n</details>", answer.reply)
    });
    [format!("**{}**", question.asks), listed.join("\n")].into_iter().chain(right).collect()
}

/// A Markdown code block.
fn block(lines: &[String]) -> String {
    if lines.is_empty() { String::new() } else { format!("```text\n{}\n```", lines.join("\n")) }
}

/// A question with its possible answers, and the explanation of the correct one.
fn asked(question: &Question, answered: bool, screen: Screen) -> Vec<Paragraph> {
    let answers = (1..).zip(&question.answers);
    let asks = wrap(&question.asks, screen.text_width, "");
    let mut lines: Vec<String> = asks.iter().map(|line| Ansi.paint(Style::Heading, line)).collect();
    let listed = answers.clone().flat_map(|(number, answer)| {
        wrap(&format!("  {number}  {}", answer.says), screen.text_width, "     ")
    });
    lines.extend(listed);
    let right = answers.filter(|(_, answer)| answered && answer.is_right);
    std::iter::once(lines).chain(right.map(|(number, answer)| reply(number, answer, screen))).collect()
}

/// The reaction to an answer.
pub(super) fn reply(number: usize, answer: &Answer, screen: Screen) -> Paragraph {
    let (style, mark) = if answer.is_right { (Style::Good, "✓") } else { (Style::Bad, "✗") };
    let head = format!("{mark} {number}");
    let mut lines = wrap(&format!("{head}  {}", answer.reply), screen.text_width, "     ");
    lines[0] = lines[0].replacen(&head, &Ansi.paint(style, &head), 1);
    lines
}

/// Wraps a text. Its lines are paragraphs.
pub(super) fn wrapped(text: &str, screen: Screen) -> Vec<Paragraph> {
    text.lines().filter(|line| !line.is_empty()).map(|line| wrap(line, screen.text_width, "")).collect()
}

/// An error message as a sentence.
pub(super) fn refusal(why: &str, screen: Screen) -> Vec<Paragraph> {
    let first = why.chars().next().map(char::to_uppercase).into_iter().flatten();
    let rest = why.chars().skip(1).collect::<String>();
    let stop = if why.ends_with(['.', '?', '!']) { "" } else { "." };
    wrapped(&format!("{}{rest}{stop}", first.collect::<String>()), screen)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_are_wrapped_between_words_and_paragraphs_stay_apart() {
        let text = wrapped(&format!("{}end\nnext", "word ".repeat(40)), Screen::sized(60, 24));
        let [long, next] = text.as_slice() else { panic!("{text:?}") };
        assert!(long.iter().all(|line| line.chars().count() <= 60 && !line.ends_with(' ')));
        assert_eq!((long.len(), next.as_slice()), (4, &["next".to_owned()][..]));
    }

    #[test]
    fn the_lines_of_a_reply_stand_below_each_other() {
        let answer = Answer { says: String::new(), is_right: true, reply: "word ".repeat(30) };
        let lines = reply(2, &answer, Screen::sized(80, 24));
        assert!(lines[0].contains("✓ 2") && lines[1].starts_with("     word"), "{lines:?}");
    }
}
