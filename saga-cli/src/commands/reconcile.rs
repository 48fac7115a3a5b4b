//! `saga reconcile`: shows the progress of [`saga_reconcile`], and ends with 4 if the statement and the journals
//! differ.

mod data;
mod prompts;
mod text;

use super::request::explain;
use crate::arguments::{Arguments, Reconcile};
use crate::connection::{operator, reader};
use crate::exit::Exit;
use crate::screen::{Form, Screen};
use data::Opening;
use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};
use saga_core::operator::{Operator, OperatorAction};
use saga_reconcile::{Error, Progress, Reconciliation, Stage, Statement};

pub(super) async fn perform(arguments: &Arguments, command: &Reconcile, screen: Screen) -> Result<(), Exit> {
    let mut options = command.options()?;
    let payloads = options.reads_outputs();
    let operator =
        if command.open_reviews { operator(arguments, payloads).await? } else { reader(arguments, payloads).await? };
    // Nobody should wait for a long file, and answer questions, only to hear of a mistyped step.
    let now = operator.client().now().await?;
    operator.effects(&command.step, now..now, None).await?.map_err(Exit::Usage)?;
    // Errors about one of several files name it themselves.
    let prefix = if let [file] = &command.files[..] { format!("{}: ", file.display()) } else { String::new() };
    let mut found = loop {
        let compared = match Statement::read_all(&command.files, &options, progress()) {
            Ok(statement) => Reconciliation::of(statement, &operator, command.tenant.as_deref(), progress()).await,
            Err(error) => Err(error),
        };
        match compared {
            Ok(found) => break found,
            Err(Error::Ambiguous(question)) => prompts::settle(&prefix, &question, &mut options)?,
            Err(error @ (Error::Line { .. } | Error::File(_))) => return Err(Exit::Usage(format!("{prefix}{error}"))),
            Err(error) => return Err(error.into()),
        }
    };
    command.save_profile.iter().try_for_each(|path| options.save_profile(path))?;
    // People read the findings before they confirm; programs get one value that has the reviews in it.
    if screen.form == Form::Text {
        even_unread(text::print(screen, &found, command))?;
    }
    let opening = if command.open_reviews { Some(open(&mut found, &operator, command, screen).await?) } else { None };
    even_unread(match screen.form {
        Form::Text => opening.as_ref().map_or(Ok(()), |opening| screen.print(&opening.words())),
        Form::Json | Form::Jsonl => data::json(screen, &found, opening.as_ref(), command.matched),
        Form::Csv => {
            opening.iter().for_each(|opening| eprintln!("{}", opening.words()));
            data::csv(&found, command.matched)
        }
    })?;
    match opening {
        Some(Opening::Would { refused: Some(why), .. }) => Err(Exit::Refused(format!("this would be refused: {why}"))),
        Some(Opening::Done(reviews)) if reviews.refused.is_some() => {
            Err(Exit::Refused(format!("refused: {}", reviews.refused.unwrap_or_default())))
        }
        _ => verdict(&found, command),
    }
}

async fn open(
    found: &mut Reconciliation,
    operator: &Operator,
    command: &Reconcile,
    screen: Screen,
) -> Result<Opening, Exit> {
    let (count, why) = (found.summary().disputable(), &command.reason.why);
    // The checks do not depend on the finding, so one plan stands for all of them.
    let dispute = found.findings().flatten().find_map(|finding| {
        Some(OperatorAction::Dispute {
            kind: finding.kind.discrepancy()?,
            effect: Box::new(finding.effect?),
            message: finding.words,
        })
    });
    let mut refused = found.mismatch().filter(|_| count > 0);
    if let (None, Some(dispute)) = (&refused, dispute) {
        refused = operator.plan(dispute).await?.check(why).err().as_ref().map(explain);
    }
    if screen.dry_run {
        return Ok(Opening::Would { dry_run: true, count, refused });
    }
    // What will be refused needs no confirmation, but is tried: the audit records must have the try.
    if count > 0 && refused.is_none() {
        screen.confirm(&format!("This will open reviews for {count} findings, except those that have one."))?;
    }
    let names: Vec<_> =
        command.files.iter().map(|file| file.file_name().unwrap_or_default().to_string_lossy()).collect();
    let source = names.join(", ");
    let mut reviews = found.open_reviews(operator, &source, why, progress()).await?;
    reviews.refused = reviews.refused.map(|by_the_store| refused.unwrap_or(by_the_store));
    Ok(Opening::Done(reviews))
}

fn verdict(found: &Reconciliation, command: &Reconcile) -> Result<(), Exit> {
    let summary = found.summary();
    if summary.agrees() {
        return Ok(());
    }
    let mut words = format!("differences between the statement and the journals: {}", summary.differences());
    if summary.unreadable_runs > 0 {
        words += &format!("; runs whose journals cannot be read: {}", summary.unreadable_runs);
    }
    if let Some(mismatch) = found.mismatch() {
        words += &format!("; {mismatch}");
    } else if !command.open_reviews && summary.disputable() > 0 {
        words += &format!("; `--open-reviews` opens reviews for {} of them", summary.disputable());
    }
    Err(Exit::Partly(words))
}

/// A reader that leaves early, such as `head`, must not turn differences into success.
fn even_unread(printed: Result<(), Exit>) -> Result<(), Exit> {
    printed.or_else(|exit| if matches!(exit, Exit::Unread) { Ok(()) } else { Err(exit) })
}

/// A line on the terminal, which goes away with the function.
fn progress() -> impl FnMut(Progress) {
    let bar = ProgressBar::new_spinner().with_finish(ProgressFinish::AndClear);
    if let Ok(style) = ProgressStyle::with_template("{spinner} {msg} ({elapsed})") {
        bar.set_style(style);
    }
    move |progress| {
        let what = match progress.stage {
            Stage::Statement => "lines read",
            Stage::Journals => "effects read from the journals",
            Stage::Reviews => "reviews opened",
            _ => "lines compared",
        };
        let of = progress.of.map(|of| format!(" of {of}")).unwrap_or_default();
        bar.set_message(format!("{}{of} {what}", progress.done));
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
