//! The subcommands `reshard` and `rebalance`.
//!
//! Rules: CL-31 … CL-37.

use super::listing::number_in;
use super::manager::{Manager, Reported};
use super::move_slot::{MoveFailed, MoveOptions};
use super::render;
use super::single::Single;
use super::slot_moves::{self, SlotMove, Transfer};

impl Manager {
    /// `--cluster reshard`.
    pub(crate) async fn reshard(&mut self, words: &[String]) -> Result<(), Reported> {
        let entry = self.entry(words)?;
        self.load(entry).await?;
        // The result is kept in the manager.
        let _ = self.check_cluster(true).await;
        if self.has_errors {
            self.terminal.print_error("*** Please fix your cluster problems before resharding");
            return Err(Reported);
        }
        let count = self.wanted_count().await?;
        let target = self.wanted_target().await?;
        let sources = self.wanted_sources(target).await?;
        if sources.is_empty() {
            self.terminal.print_error("*** No source nodes given, operation aborted.");
            return Err(Reported);
        }
        let moves = self.planned_moves(&sources, count);
        self.show_plan(count, &sources, target, &moves);
        let question = "Do you want to proceed with the proposed reshard plan (yes/no)? ";
        if !self.options.yes && !self.terminal.confirms(question).await {
            return Err(Reported);
        }
        if self.tool.moves_ranges {
            // The tool ends with status 0, whatever becomes of the moves.
            self.move_ranges(&moves, target, MoveOptions::default()).await;
            return Ok(());
        }
        for step in moves {
            let moved = self.move_slot(step.source, target, step.slot, MoveOptions::default()).await;
            if let Err(MoveFailed(why)) = moved {
                let why = why.map(|why| format!("clusterManagerMoveSlot failed: {why}\n"));
                self.terminal.print(&why.unwrap_or_default());
                return Err(Reported);
            }
        }
        Ok(())
    }

    fn planned_moves(&self, sources: &[usize], count: i64) -> Vec<SlotMove> {
        let plan = if self.tool.moves_ranges { slot_moves::proportional } else { slot_moves::reshard };
        plan(&self.nodes, sources, count)
    }

    /// The number of slots to move. Asks until the answer is valid.
    async fn wanted_count(&mut self) -> Result<i64, Reported> {
        let mut count = self.options.slots;
        while self.options.slots == 0 && !(1..=16384).contains(&count) {
            count = number_in(&self.prompt("How many slots do you want to move (from 1 to 16384)? ").await?);
        }
        Ok(count)
    }

    async fn wanted_target(&mut self) -> Result<usize, Reported> {
        let mut id = self.options.to.clone().unwrap_or_default();
        while id.is_empty() {
            id = self.prompt("What is the receiving node ID? ").await?;
        }
        self.master_for_resharding(&id)
    }

    async fn wanted_sources(&mut self, target: usize) -> Result<Vec<usize>, Reported> {
        let mut sources = Vec::new();
        if let Some(from) = self.options.from.clone() {
            if from.is_empty() {
                return Ok(sources);
            }
            // A trailing comma is allowed.
            for id in from.strip_suffix(',').unwrap_or(&from).split(',') {
                if id == "all" {
                    return Ok(self.all_but(target));
                }
                sources.extend(self.source_named(id, target)?);
            }
            return Ok(sources);
        }
        self.terminal.print(
            "Please enter all the source node IDs.\n  Type 'all' to use all the nodes as source nodes for the hash \
             slots.\n  Type 'done' once you entered all the source nodes IDs.\n",
        );
        loop {
            let id = self.prompt(&format!("Source node #{}: ", sources.len() + 1)).await?;
            match id.as_str() {
                "done" => return Ok(sources),
                "all" => return Ok(self.all_but(target)),
                id => sources.extend(self.source_named(id, target)?),
            }
        }
    }

    /// Prompts for a line. At the end of the input, redis-cli would prompt forever; this ends the program instead.
    async fn prompt(&mut self, question: &str) -> Result<String, Reported> {
        self.terminal.print(question);
        self.terminal.typed().await.ok_or(Reported)
    }

    fn all_but(&self, target: usize) -> Vec<usize> {
        self.places().filter(|place| *place != target && self.nodes[*place].is_master()).collect()
    }

    fn master_for_resharding(&self, id: &str) -> Result<usize, Reported> {
        let master = self.node_named(id).filter(|place| !self.nodes[*place].is_replica);
        master.ok_or_else(|| {
            let why = format!("is not known or not a {}, please retry.", self.tool.words.master);
            self.terminal.line(&format!("*** The specified node ({id}) {why}"));
            Reported
        })
    }

    /// The source with this id. The target itself is reported and skipped.
    fn source_named(&self, id: &str, target: usize) -> Result<Option<usize>, Reported> {
        let source = self.master_for_resharding(id)?;
        if source == target {
            self.terminal.line("*** It is not possible to use the target node as source node.");
        }
        Ok(Some(source).filter(|source| *source != target))
    }

    fn show_plan(&self, count: i64, sources: &[usize], target: usize, moves: &[SlotMove]) {
        let show = |place: &usize| self.terminal.line(&render::node(&self.nodes[*place], 4));
        self.terminal.print(&format!("\nReady to move {count} slots.\n  Source nodes:\n"));
        sources.iter().for_each(show);
        self.terminal.line("  Destination node:");
        show(&target);
        self.terminal.line("  Resharding plan:");
        if self.tool.moves_ranges {
            for (source, slots) in slot_moves::by_source(moves) {
                let ranges = render::ranges(&slots);
                let id = &self.nodes[source].id;
                self.terminal.line(&format!("    Moving slot range {ranges} from {id}"));
            }
            return;
        }
        for step in moves {
            self.terminal.line(&format!("    Moving slot {} from {}", step.slot, self.nodes[step.source].id));
        }
    }

    /// `--cluster rebalance`.
    pub(crate) async fn rebalance(&mut self, words: &[String]) -> Result<(), Reported> {
        let entry = self.entry(words)?;
        self.load(entry).await?;
        self.set_weights()?;
        let involved = self.involved();
        let _ = self.check_cluster(false).await;
        if self.has_errors {
            self.terminal.line("*** Please fix your cluster problems before rebalancing");
            return Err(Reported);
        }
        let weights = involved.iter().map(|place| self.nodes[*place].weight);
        let total = weights.fold(Single::ZERO, Single::plus);
        let threshold = self.options.threshold;
        if !slot_moves::weigh(&mut self.nodes, &involved, total, threshold) {
            let percent = threshold.hundredths();
            let what = "*** No rebalancing needed! All nodes are within the";
            self.terminal.line(&format!("{what} {percent}% threshold."));
            return Ok(());
        }
        let count = involved.len();
        let weight = total.hundredths();
        self.terminal.line(&format!(">>> Rebalancing across {count} nodes. Total weight = {weight}"));
        if self.options.is_verbose {
            self.show_balances(&involved);
        }
        for transfer in slot_moves::transfers(&self.nodes, &involved) {
            self.transfer(transfer).await?;
        }
        Ok(())
    }

    /// Reads `--cluster-weight`, by id or by the beginning of an id (CL-34).
    fn set_weights(&mut self) -> Result<(), Reported> {
        for word in self.options.weights.clone().unwrap_or_default() {
            let (id, weight) = word.split_once('=').unwrap_or((&word, ""));
            let beginning = id.to_ascii_lowercase();
            let mut places = self.places();
            let Some(place) = places.find(|place| self.nodes[*place].id.starts_with(&beginning)) else {
                self.terminal.line(&format!("*** No such {} node {id}", self.tool.words.master));
                return Err(Reported);
            };
            self.nodes[place].weight = Single::read(weight);
        }
        Ok(())
    }

    /// The masters that take part. Empty ones only if the options say so.
    fn involved(&mut self) -> Vec<usize> {
        let masters: Vec<usize> = self.places().filter(|place| self.nodes[*place].is_master()).collect();
        let uses_empty = self.options.use_empty_masters;
        let (involved, empty): (Vec<usize>, Vec<usize>) =
            masters.into_iter().partition(|place| uses_empty || !self.nodes[*place].slots().is_empty());
        empty.into_iter().for_each(|place| self.nodes[place].weight = Single::ZERO);
        involved
    }

    fn show_balances(&self, involved: &[usize]) {
        for (place, balance) in slot_moves::balances(&self.nodes, involved) {
            self.terminal.line(&format!("{} balance is {balance} slots", self.address(place)));
        }
    }

    async fn transfer(&mut self, transfer: Transfer) -> Result<(), Reported> {
        let Transfer { source, target, count } = transfer;
        let [from, to] = [source, target].map(|place| self.address(place));
        self.terminal.line(&format!("Moving {count} slots from {from} to {to}"));
        let moves = self.planned_moves(&[source], count);
        let manner = MoveOptions { quiet: true, updates_list: true, ..MoveOptions::default() };
        if self.tool.moves_ranges {
            if self.options.simulate {
                self.terminal.line(&"#".repeat(moves.len()));
            } else if self.move_ranges(&moves, target, manner).await {
                self.terminal.line("");
            }
            return Ok(());
        }
        if moves.len() as i64 != count {
            self.terminal.print("*** Assertion failed: Reshard table != number of slots");
            return Err(Reported);
        }
        for step in moves {
            if !self.options.simulate {
                let moved = self.move_slot(source, target, step.slot, manner).await;
                if let Err(MoveFailed(why)) = moved {
                    let why = why.unwrap_or_else(|| "(null)".to_owned());
                    self.terminal.line(&format!("*** clusterManagerMoveSlot: {why}"));
                    return Err(Reported);
                }
            }
            self.terminal.print("#");
        }
        self.terminal.line("");
        Ok(())
    }
}
