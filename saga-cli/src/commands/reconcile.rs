//! `saga reconcile`: runs [`saga_reconcile`] with a progress display, and exits with 4 if there are differences.

mod data;
mod prompts;
mod text;

use super::request::explain;
use crate::arguments::{Arguments, Reconcile};
use crate::connection::{operator, reader};
use crate::exit::Exit;
use crate::screen::{Format, Screen};
use data::OpenedReviews;
use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};
use saga_core::operator::{Operator, OperatorAction};
use saga_operator::text::counted;
use saga_reconcile::{Error, Progress, Reconciliation, Stage, Statement};

pub(super) async fn perform(arguments: &Arguments, command: &Reconcile, screen: Screen) -> Result<(), Exit> {
    let mut options = command.options()?;
    let payloads = options.reads_outputs();
    let operator =
        if command.open_reviews { operator(arguments, payloads).await? } else { reader(arguments, payloads).await? };
    // Validate the step's name first, before a long read and any prompts.
    let now = operator.client().now().await?;
    operator.effects(&command.step, now..now, None).await?.map_err(Exit::Usage)?;
    // With several files, the errors already name the file.
    let prefix = if let [file] = &command.files[..] { format!("{}: ", file.display()) } else { String::new() };
    let mut reconciliation = loop {
        let compared = match Statement::read_all(&command.files, &options, progress()) {
            Ok(statement) => Reconciliation::of(statement, &operator, command.tenant.as_deref(), progress()).await,
            Err(error) => Err(error),
        };
        match compared {
            Ok(reconciliation) => break reconciliation,
            Err(Error::Ambiguous(question)) => prompts::settle(&prefix, &question, &mut options)?,
            Err(error @ (Error::Line { .. } | Error::File(_))) => return Err(Exit::Usage(format!("{prefix}{error}"))),
            Err(error) => return Err(error.into()),
        }
    };
    command.save_profile.iter().try_for_each(|path| options.save_profile(path))?;
    // Print text before the confirmation prompt. JSON is printed later, because it includes the opened reviews.
    if screen.format == Format::Text {
        ignore_broken_pipe(text::print(screen, &reconciliation, command))?;
    }
    let opening = if command.open_reviews {
        Some(open_reviews(&mut reconciliation, &operator, command, screen).await?)
    } else {
        None
    };
    ignore_broken_pipe(match screen.format {
        Format::Text => opening.as_ref().map_or(Ok(()), |opening| screen.print(&opening.message())),
        Format::Json | Format::Jsonl => data::json(screen, &reconciliation, opening.as_ref(), command.matched),
        Format::Csv => {
            opening.iter().for_each(|opening| eprintln!("{}", opening.message()));
            data::csv(&reconciliation, command.matched)
        }
    })?;
    match opening {
        Some(OpenedReviews::DryRun { refused: Some(reason), .. }) => {
            Err(Exit::Refused(format!("this would be refused: {reason}")))
        }
        Some(OpenedReviews::Done(reviews)) if reviews.refused.is_some() => {
            Err(Exit::Refused(format!("refused: {}", reviews.refused.unwrap_or_default())))
        }
        _ => verdict(&reconciliation, command),
    }
}

async fn open_reviews(
    reconciliation: &mut Reconciliation,
    operator: &Operator,
    command: &Reconcile,
    screen: Screen,
) -> Result<OpenedReviews, Exit> {
    let count = reconciliation.summary().disputable();
    let reason = &command.reason.text;
    // The checks do not depend on the finding, so planning one dispute is enough.
    let dispute = reconciliation.findings().flatten().find_map(|finding| {
        Some(OperatorAction::Dispute {
            kind: finding.kind.discrepancy()?,
            effect: Box::new(finding.effect?),
            message: finding.words,
        })
    });
    let mut refused = if count > 0 { reconciliation.mismatch() } else { None };
    if refused.is_none()
        && let Some(dispute) = dispute
    {
        refused = operator.plan(dispute).await?.check(reason).err().as_ref().map(explain);
    }
    if screen.dry_run {
        return Ok(OpenedReviews::DryRun { dry_run: true, count, refused });
    }
    // A request that will be refused needs no confirmation. It is still submitted, so that the attempt is audited.
    if count > 0 && refused.is_none() {
        screen.confirm(&format!(
            "This will open reviews for {}, except those that already have one.",
            counted(count, "finding")
        ))?;
    }
    let names: Vec<_> =
        command.files.iter().map(|file| file.file_name().unwrap_or_default().to_string_lossy()).collect();
    let source = names.join(", ");
    let mut reviews = reconciliation.open_reviews(operator, &source, reason, progress()).await?;
    reviews.refused = reviews.refused.map(|store_refusal| refused.unwrap_or(store_refusal));
    Ok(OpenedReviews::Done(reviews))
}

fn verdict(reconciliation: &Reconciliation, command: &Reconcile) -> Result<(), Exit> {
    let summary = reconciliation.summary();
    if summary.agrees() {
        return Ok(());
    }
    let mut message = format!("differences between the statement and the journals: {}", summary.differences());
    if summary.unreadable_runs > 0 {
        message += &format!("; runs whose journals cannot be read: {}", summary.unreadable_runs);
    }
    if let Some(mismatch) = reconciliation.mismatch() {
        message += &format!("; {mismatch}");
    } else if !command.open_reviews && summary.disputable() > 0 {
        message += &format!("; `--open-reviews` opens reviews for {} of them", summary.disputable());
    }
    Err(Exit::Partial(message))
}

/// Ignores a closed pipe. Otherwise piping to `head` would exit with 0 even if there are differences.
fn ignore_broken_pipe(printed: Result<(), Exit>) -> Result<(), Exit> {
    printed.or_else(|exit| if matches!(exit, Exit::BrokenPipe) { Ok(()) } else { Err(exit) })
}

/// Returns a callback that updates a spinner. The spinner is cleared when the callback is dropped.
fn progress() -> impl FnMut(Progress) {
    let bar = ProgressBar::new_spinner().with_finish(ProgressFinish::AndClear);
    if let Ok(style) = ProgressStyle::with_template("{spinner} {msg} ({elapsed})") {
        bar.set_style(style);
    }
    move |progress| {
        let label = match progress.stage {
            Stage::Statement => "lines read",
            Stage::Journals => "effects read from the journals",
            Stage::Reviews => "reviews opened",
            _ => "lines compared",
        };
        let of = progress.of.map(|of| format!(" of {of}")).unwrap_or_default();
        bar.set_message(format!("{}{of} {label}", progress.done));
        bar.tick();
    }
}

impl From<Error> for Exit {
    fn from(error: Error) -> Exit {
        match error {
            Error::Store(error) => error.into(),
            Error::Spill(_) => Exit::Failed(error.to_string()),
            _ => Exit::Usage(error.to_string()),
        }
    }
}
