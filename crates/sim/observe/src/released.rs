//! Converts between the released results of a run and the internal ones. No other module knows how they are stored.
//!
//! [`Summary`] and [`Finding`] cannot get fields. So a summary carries its [`RunDetails`] inside the [`Judgement`], in a
//! hidden field of its names, and its public list of findings is a copy of their released parts.
//!
//! Users may edit that list, or build a summary by hand. A released function that reports on a user's summary therefore
//! starts with [`Summary::reconciled`]. That function and the lookups for users below are the only code that recognises
//! a finding by its id, time, nodes or text.

use std::borrow::Cow;
use std::sync::Arc;

use crate::{
    Application, Attribution, Explanation, Finding, Impact, JudgedFinding, Judgement, Names, RunDetails,
    Summary,
};

impl Summary {
    /// The invariants that were not judged, and the causes of the violations that do not count.
    pub fn judgement(&self) -> &Judgement {
        self.names.judgement()
    }

    /// Gives a new summary its judgement, its details and its findings.
    #[doc(hidden)]
    pub fn set_judgement(&mut self, judgement: Judgement, details: RunDetails, findings: Vec<JudgedFinding>) {
        self.names.judgement = Some(Arc::new(Judgement { details, ..judgement }));
        self.set_findings(findings);
    }

    /// The internal results. They are empty in a summary that was built by hand.
    #[doc(hidden)]
    pub fn details(&self) -> &RunDetails {
        self.names.details()
    }

    /// The internal results, to add to them after the run. Clones of the summary keep theirs.
    #[doc(hidden)]
    pub fn details_mut(&mut self) -> &mut RunDetails {
        &mut self.judgement_mut().details
    }

    /// The findings with their facts, in the order of the field `findings`.
    #[doc(hidden)]
    pub fn judged_findings(&self) -> &[JudgedFinding] {
        let judged = &self.details().findings;
        debug_assert_eq!(judged.len(), self.findings.len(), "an edited summary must be reconciled");
        judged
    }

    /// Replaces the findings, both the internal and the released ones.
    #[doc(hidden)]
    pub fn set_findings(&mut self, findings: Vec<JudgedFinding>) {
        self.findings = findings.iter().map(|judged| judged.finding.clone()).collect();
        let entry = |judged: &JudgedFinding| Some((judged.text.clone(), judged.facts.entry.clone()?));
        let judgement = self.judgement_mut();
        judgement.entries = findings.iter().filter_map(entry).collect();
        judgement.details.findings = findings;
    }

    /// This summary with internal findings that follow the edits of the field `findings`. It is copied only if there
    /// are any.
    #[doc(hidden)]
    pub fn reconciled(&self) -> Cow<'_, Summary> {
        if self.findings.iter().eq(self.details().findings.iter().map(|judged| &judged.finding)) {
            return Cow::Borrowed(self);
        }
        let mut copy = self.clone();
        copy.set_findings((0..self.findings.len()).map(|index| self.recognise(index)).collect());
        Cow::Owned(copy)
    }

    /// The released finding at this index, with the facts of the one that the judge made at the same time and nodes.
    fn recognise(&self, index: usize) -> JudgedFinding {
        let finding = &self.findings[index];
        let is_twin = |other: &Finding| {
            other.id == finding.id && other.at_ns == finding.at_ns && other.places == finding.places
        };
        // Twins, such as two wrong replies at one moment, are taken in their order.
        let earlier_twins = self.findings[..index].iter().filter(|other| is_twin(other)).count();
        let original = self.details().findings.iter().filter(|judged| is_twin(judged)).nth(earlier_twins);

        let mut judged = JudgedFinding::without_facts(finding.clone());
        if let Some(original) = original {
            judged.facts = original.facts.clone();
        }
        if judged.facts.entry.is_none() {
            judged.facts.entry = self.judgement().entry_of(finding).map(str::to_owned);
        }
        judged.attribution = self.judgement().attribution_of(finding).cloned();
        judged
    }

    fn judgement_mut(&mut self) -> &mut Judgement {
        Arc::make_mut(self.names.judgement.get_or_insert_default())
    }
}

impl Names {
    /// The details of their run, for code that has only the names. They are empty until the run has finished.
    pub(crate) fn details(&self) -> &RunDetails {
        &self.judgement().details
    }

    fn judgement(&self) -> &Judgement {
        self.judgement.as_deref().unwrap_or(Judgement::EMPTY)
    }
}

impl Judgement {
    /// Adds, for each finding about a reply or a program, its text and the id of its timeline entry.
    #[must_use]
    pub fn of_entries(self, entries: Vec<(String, String)>) -> Judgement {
        Judgement { entries, ..self }
    }

    /// The id of the timeline entry whose reply, output or exit status a finding is about; `None` for other findings.
    pub fn entry_of(&self, finding: &Finding) -> Option<&str> {
        self.entries.iter().find(|(text, _)| *text == finding.text).map(|(_, id)| id.as_str())
    }

    /// The cause of a finding that a known weakness explains.
    pub fn attribution_of(&self, finding: &Finding) -> Option<&Attribution> {
        self.attributions.iter().find(|it| it.explains(finding))
    }

    /// Whether WAIT has returned at least `replicas` for a write of the run. With 0, any acknowledged write counts.
    pub fn has_confirmed_write(&self, replicas: u32) -> bool {
        self.details.best_confirmation.is_some_and(|best| best >= replicas)
    }

    /// Adds the largest number of replicas that WAIT has reported for a write. The method is released, but rcsim itself
    /// sets [`RunDetails::best_confirmation`].
    #[doc(hidden)]
    #[must_use]
    pub fn with_best_confirmation(mut self, best_confirmation: Option<u32>) -> Judgement {
        self.details.best_confirmation = best_confirmation;
        self
    }

    /// The user's own programs and hosts, in the order of their first start.
    pub fn applications(&self) -> &[Application] {
        &self.details.applications
    }

    /// The application that has this number among the clients; `None` for a client of the scenario.
    pub fn application(&self, client: u32) -> Option<&Application> {
        self.applications().iter().find(|application| application.client == client)
    }

    /// Adds the applications.
    #[must_use]
    pub fn of_applications(mut self, applications: Vec<Application>) -> Judgement {
        self.details.applications = applications;
        self
    }

    /// Why more writes may be lost than [`Summary::losses`] lists; `None` if the list is complete.
    pub fn why_losses_are_unknown(&self) -> Option<&str> {
        self.details.impact.as_ref()?.why_losses_are_unknown.as_deref()
    }
}

impl Attribution {
    /// Whether this is the attribution of that finding.
    pub fn explains(&self, finding: &Finding) -> bool {
        finding.known_as.map(Explanation::Weakness) == Some(self.explanation)
            && (self.invariant, self.at_ns, &self.places) == (&*finding.id, finding.at_ns, &finding.places)
    }
}

impl Impact {
    /// Adds this to a judgement. The method is released, but rcsim itself sets [`RunDetails::impact`].
    #[doc(hidden)]
    pub fn attach_to(self, mut judgement: Judgement) -> Judgement {
        judgement.details.impact = Some(self);
        judgement
    }
}
