//! The page, as text in this binary: it needs nothing else.
//!
//! Its modules import each other as `lab/NAME`, and an import map in the page says what that is. On a server it is the
//! folder of the page ([`FILES`]). In a page of one file ([`one_file`]) it is the text of each module. The page gets another
//! engine if the map names another module as `lab/engine.js`.

use std::io::Write;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use flate2::Compression;
use flate2::write::DeflateEncoder;
use serde_json::{Map, Value};

use crate::json::to_bytes;

/// A file of the page.
#[derive(Clone, Copy, Debug)]
pub struct PageFile {
    /// Its path on the server.
    pub path: &'static str,
    /// Its media type.
    pub kind: &'static str,
    /// Its text.
    pub text: &'static str,
}

/// The colours that all pages of rcsim have.
const COLORS: PageFile = PageFile { path: "/colors.css", kind: STYLE, text: rcsim_report::markup::COLORS };

const HTML: &str = "text/html; charset=utf-8";
const STYLE: &str = "text/css; charset=utf-8";
const SCRIPT: &str = "text/javascript; charset=utf-8";

macro_rules! files {
    ($($path:literal $kind:ident $file:literal)*) => {
        /// All of them.
        pub const FILES: &[PageFile] =
            &[$(PageFile { path: $path, kind: $kind, text: include_str!(concat!("../page/", $file)) },)* COLORS];
    };
}

files! {
    "/" HTML "index.html"
    "/style.css" STYLE "style.css"
    "/actors.js" SCRIPT "actors.js"
    "/address.js" SCRIPT "address.js"
    "/application-panel.js" SCRIPT "application-panel.js"
    "/application-requests.js" SCRIPT "application-requests.js"
    "/arrows.js" SCRIPT "arrows.js"
    "/ballots.js" SCRIPT "ballots.js"
    "/branches.js" SCRIPT "branches.js"
    "/changes.js" SCRIPT "changes.js"
    "/client-lanes.js" SCRIPT "client-lanes.js"
    "/closeup.js" SCRIPT "closeup.js"
    "/contrast.js" SCRIPT "contrast.js"
    "/controls.js" SCRIPT "controls.js"
    "/course.js" SCRIPT "course.js"
    "/cutting.js" SCRIPT "cutting.js"
    "/data-boxes.js" SCRIPT "data-boxes.js"
    "/doctor.js" SCRIPT "doctor.js"
    "/dom.js" SCRIPT "dom.js"
    "/election.js" SCRIPT "election.js"
    "/embedded.js" SCRIPT "embedded.js"
    "/engine.js" SCRIPT "engine.js"
    "/exercise-field.js" SCRIPT "exercise-field.js"
    "/exercise-grade.js" SCRIPT "exercise-grade.js"
    "/exercise-panel.js" SCRIPT "exercise-panel.js"
    "/glossary.js" SCRIPT "glossary.js"
    "/goals.js" SCRIPT "goals.js"
    "/headline.js" SCRIPT "headline.js"
    "/harms.js" SCRIPT "harms.js"
    "/health.js" SCRIPT "health.js"
    "/kept-branches.js" SCRIPT "kept-branches.js"
    "/key-search.js" SCRIPT "key-search.js"
    "/keys.js" SCRIPT "keys.js"
    "/lanes.js" SCRIPT "lanes.js"
    "/layout.js" SCRIPT "layout.js"
    "/lecture.js" SCRIPT "lecture.js"
    "/lesson-exhibits.js" SCRIPT "lesson-exhibits.js"
    "/lesson-scrolling.js" SCRIPT "lesson-scrolling.js"
    "/lesson.js" SCRIPT "lesson.js"
    "/link.js" SCRIPT "link.js"
    "/losses.js" SCRIPT "losses.js"
    "/main.js" SCRIPT "main.js"
    "/matrix.js" SCRIPT "matrix.js"
    "/message-card.js" SCRIPT "message-card.js"
    "/messages.js" SCRIPT "messages.js"
    "/news-tree.js" SCRIPT "news-tree.js"
    "/news.js" SCRIPT "news.js"
    "/node-faults.js" SCRIPT "node-faults.js"
    "/node-figure.js" SCRIPT "node-figure.js"
    "/node-menu.js" SCRIPT "node-menu.js"
    "/notes.js" SCRIPT "notes.js"
    "/notice.js" SCRIPT "notice.js"
    "/operate-menu.js" SCRIPT "operate-menu.js"
    "/operations.js" SCRIPT "operations.js"
    "/overlay.js" SCRIPT "overlay.js"
    "/picture.js" SCRIPT "picture.js"
    "/plan.js" SCRIPT "plan.js"
    "/play.js" SCRIPT "play.js"
    "/plots.js" SCRIPT "plots.js"
    "/progress.js" SCRIPT "progress.js"
    "/question.js" SCRIPT "question.js"
    "/questions.js" SCRIPT "questions.js"
    "/recorded-page.js" SCRIPT "recorded-page.js"
    "/regions.js" SCRIPT "regions.js"
    "/remedies.js" SCRIPT "remedies.js"
    "/request-choice.js" SCRIPT "request-choice.js"
    "/ring.js" SCRIPT "ring.js"
    "/room.js" SCRIPT "room.js"
    "/runs.js" SCRIPT "runs.js"
    "/screen.js" SCRIPT "screen.js"
    "/sentence.js" SCRIPT "sentence.js"
    "/shards.js" SCRIPT "shards.js"
    "/share.js" SCRIPT "share.js"
    "/sides.js" SCRIPT "sides.js"
    "/slot-bar.js" SCRIPT "slot-bar.js"
    "/stage.js" SCRIPT "stage.js"
    "/states.js" SCRIPT "states.js"
    "/story.js" SCRIPT "story.js"
    "/traffic.js" SCRIPT "traffic.js"
    "/transport.js" SCRIPT "transport.js"
    "/verdict.js" SCRIPT "verdict.js"
    "/views.js" SCRIPT "views.js"
}

/// What `index.html` loads; a page of one file has it inside.
const STYLE_LINKS: [&str; 2] =
    [r#"<link rel="stylesheet" href="colors.css">"#, r#"<link rel="stylesheet" href="style.css">"#];
const IMPORT_MAP: [&str; 2] = [r#"<script type="importmap">"#, "</script>"];
const MAIN_SCRIPT: &str = r#"<script type="module" src="main.js"></script>"#;
/// What starts a page of one file.
const START: &str = include_str!("../page/one-file.js");

/// A page of one file loads nothing and sends nothing, whatever is in it. Its parts are `data:` and `blob:` addresses, and it
/// may compile WebAssembly.
const POLICY: &str = "default-src 'none'; script-src 'unsafe-inline' 'wasm-unsafe-eval' data: blob:; \
                      worker-src data: blob:; connect-src data: blob:; style-src 'unsafe-inline'; \
                      img-src data: blob:; base-uri 'none'; form-action 'none'";

/// The effort that goes into compressing a page of one file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Packing {
    /// For a page that a user waits for: the best compression takes as long as a third of a typical run.
    Quick,
    /// For a page that is built once, and downloaded often.
    Smallest,
}

/// The import map in `index.html`: a server has to allow it by its hash, as an inline script.
pub fn import_map() -> &'static str {
    let (_, rest) = FILES[0].text.split_once(IMPORT_MAP[0]).expect("the page has an import map");
    rest.split_once(IMPORT_MAP[1]).expect("the import map ends").0
}

/// The page as one file, with another engine. It opens from a disk, from any host for static files, and inside a sandboxed
/// frame.
///
/// * `modules`: name and text of JavaScript modules. `engine.js` is needed: it exports `ask(request)`, as
///   `crates/tools/lab/page/engine.js` does. One with the name of a module of the page takes its place. Any module can import
///   any other as `lab/NAME`.
/// * `embedded`: name and bytes of data, text or not. A module gets them with
///   `import { embedded } from "lab/embedded.js"; const bytes = await embedded("NAME");`. They are compressed in the file.
///
/// ```
/// use rcsim_lab::page::{Packing, one_file};
///
/// let engine = r#"
///     import { embedded } from "lab/embedded.js";
///     export async function ask(request) {
///       return JSON.parse(new TextDecoder().decode(await embedded("answers")))[request.ask];
///     }"#;
/// let html = one_file(&[("engine.js", engine)], &[("answers", br#"{ "start": {} }"#)], Packing::Quick);
/// assert!(html.starts_with("<!doctype html>"));
/// ```
pub fn one_file(modules: &[(&str, &str)], embedded: &[(&str, &[u8])], packing: Packing) -> String {
    let own = FILES.iter().filter(|file| file.kind == SCRIPT).map(|file| (&file.path[1..], file.text));
    let own = own.map(|(name, text)| (name, without_comments(text)));
    let given = modules.iter().map(|(name, text)| (*name, (*text).to_owned()));
    let modules: Map<String, Value> =
        own.chain(given).map(|(name, text)| (name.to_owned(), text.into())).collect();
    let modules = to_bytes(&Value::Object(modules));
    let embedded = std::iter::once(("modules", modules.as_slice())).chain(embedded.iter().copied());
    let data: String = embedded.map(|(name, bytes)| element(name, bytes, packing)).collect();
    let styles: String = FILES.iter().filter(|file| file.kind == STYLE).map(|file| file.text).collect();
    let head = format!(
        "<meta http-equiv=\"Content-Security-Policy\" content=\"{POLICY}\">\n<style>\n{styles}</style>"
    );
    let page = FILES[0].text.replace(&IMPORT_MAP.join(import_map()), "").replace(MAIN_SCRIPT, "");
    let page = page.replace(STYLE_LINKS[0], "").replace(STYLE_LINKS[1], &head);
    page.replace("</body>", &format!("{data}<script>\n{START}</script>\n</body>"))
}

/// The text with which every page of [`one_file`] begins, up to its title.
pub fn beginning() -> &'static str {
    let page = FILES[0].text;
    let end = page.find("</title>").expect("the page has a title");
    &page[..end]
}

/// A module of the page without the comments that fill whole lines. Its lines keep their
/// numbers. No module has such a line inside a string.
fn without_comments(module: &str) -> String {
    let mut code = String::new();
    let mut is_in_block = false;
    for line in module.lines() {
        let words = line.trim();
        is_in_block |= words == "/**";
        if !is_in_block && !words.starts_with("//") {
            code.push_str(line);
        }
        is_in_block &= !words.ends_with("*/");
        code.push('\n');
    }
    code
}

/// Data as an element that no byte of them can end.
fn element(name: &str, bytes: &[u8], packing: Packing) -> String {
    let text = BASE64.encode(deflated(bytes, packing));
    format!("<script type=\"text/plain\" id=\"embedded-{name}\">{text}</script>\n")
}

fn deflated(bytes: &[u8], packing: Packing) -> Vec<u8> {
    let level = match packing {
        Packing::Quick => Compression::new(2),
        Packing::Smallest => Compression::best(),
    };
    let mut encoder = DeflateEncoder::new(Vec::new(), level);
    encoder.write_all(bytes).expect("a vector takes everything");
    encoder.finish().expect("a vector takes everything")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_page_of_one_file_loads_nothing_and_no_module_ends_its_script() {
        let hostile = "export const ask = () => '</script><script>alert(1)</script>100% # <!--';\n";
        let page = one_file(&[("engine.js", hostile)], &[("x", b"</script>\0\xff")], Packing::Quick);
        assert_eq!(page.matches("</script>").count(), 3, "the modules, the data, and the start");
        assert!(!page.contains("<!--") && !page.contains("src=\"") && !page.contains("href=\"style"));
    }

    #[test]
    fn only_whole_lines_of_comment_are_left_out() {
        let module = "// a\n/**\n * b\n */\n/** @type {T} */ (c).d = \"//\";\n  * 2;\n";
        assert_eq!(without_comments(module), "\n\n\n\n/** @type {T} */ (c).d = \"//\";\n  * 2;\n");
    }

    #[test]
    fn every_import_is_a_module_of_the_page() {
        let scripts = FILES.iter().filter(|file| file.kind == SCRIPT);
        let lines = scripts.flat_map(|file| file.text.lines());
        let imports =
            lines.filter(|line| ["import ", "export ", "} from "].iter().any(|it| line.starts_with(it)));
        for import in imports.filter_map(|line| line.split(" from \"").nth(1)) {
            let name = import.split('"').next().expect("a name");
            let path =
                name.strip_prefix("lab").unwrap_or_else(|| panic!("\"{name}\" has to begin with lab/"));
            assert!(FILES.iter().any(|file| file.path == path), "page.rs does not name {path}");
        }
    }
}
