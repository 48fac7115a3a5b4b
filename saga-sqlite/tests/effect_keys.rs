//! Looks up effects by every form of their keys: in SQLite, in memory and on shards.

use saga_core::operator::{EffectState, Operator, OperatorClient, Report, Reported, Role};
use saga_core::shards::ShardTable;
use saga_core::store::audit::ActorKind;
use saga_core::store::conformance::requests::new_run;
use saga_core::store::conformance::{Fresh, MinimalStore, suite};
use saga_core::store::{MemoryStore, OperatorStore, Write};
use saga_core::{Engine, KeyForm, Saga, StepCx, StepError, StepOutput, UndoCx, continue_as_new, saga, step};
use saga_faults::{Act, FakeRemote, RemoteError, person, wait_for, wait_until};
use saga_model::key::{KeyTarget, RunIdPattern};
use saga_model::run::{CallNumber, RunId};
use saga_sqlite::SqliteOptions;
use std::sync::Arc;

const FORMS: [KeyForm; 3] = [KeyForm::Long, KeyForm::Short, KeyForm::Uuid];

#[step(compensable(undo = refund), idempotent(key), unknown = review)]
pub async fn pay_out(cx: &StepCx<FakeRemote>, form: usize) -> Result<u64, RemoteError> {
    cx.env().act("pay_out", &cx.key_in(FORMS[form]), 1).await
}

pub async fn refund(cx: &UndoCx<FakeRemote>, form: usize, _made: StepOutput<'_, u64>) -> Result<(), RemoteError> {
    cx.env().note(cx.effect_key_in(FORMS[form]));
    cx.env().act("refund", &cx.undo_key_in(FORMS[form]), -1).await.map(drop)
}

#[step(compensable(undo = nothing), idempotent(key))]
pub async fn book(cx: &StepCx<FakeRemote>, form: usize) -> Result<u64, RemoteError> {
    cx.env().act("book", &cx.key_in(FORMS[form]), 1).await
}

pub async fn nothing(_cx: &UndoCx<FakeRemote>, _form: usize, _made: StepOutput<'_, u64>) -> Result<(), RemoteError> {
    Ok(())
}

/// Its first turn has a time-ordered ID, and its second a random one.
#[saga(version = 1, owner = "shop", keeps(pay_out), allow(busy_loop))]
pub async fn two_turns(cx: &mut Saga, form: usize, turn: u32) -> Result<(), StepError<RemoteError>> {
    pay_out(cx, form).await?;
    if turn == 1 {
        return continue_as_new(cx, two_turns(form, 2)).await;
    }
    book(cx, form).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn order(cx: &mut Saga, form: usize) -> Result<(), StepError<RemoteError>> {
    book(cx, form).await?;
    pay_out(cx, form).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn payment(cx: &mut Saga, form: usize) -> Result<(), StepError<RemoteError>> {
    pay_out(cx, form).await?;
    book(cx, form).await?;
    Ok(())
}

struct Case {
    form: usize,
    remote: FakeRemote,
    engine: Engine<FakeRemote>,
    operator: Operator,
}

impl Case {
    /// The workers use `store`, and the operator uses `view`.
    async fn new(form: usize, store: Arc<dyn OperatorStore>, view: Arc<dyn OperatorStore>) -> Case {
        let remote = FakeRemote::default();
        let engine = Engine::builder(store, remote.clone()).saga::<two_turns>().saga::<order>().saga::<payment>();
        let mut program = person("bank", Role::Admin);
        program.actor.kind = ActorKind::Key;
        let operator = OperatorClient::new(view).operator(program);
        Case { form, remote, engine: engine.start().await.unwrap(), operator }
    }

    /// Returns a case for each key form on each kind of store.
    async fn all() -> Vec<Case> {
        let sqlite = || Arc::new(SqliteOptions::in_memory().open().unwrap());
        let table = r#"{"shards": [{"name": "one", "address": "1"}, {"name": "two", "address": "2"}]}"#;
        let mut cases = Vec::new();
        for form in 0..FORMS.len() {
            let (memory, single) = (Arc::new(MemoryStore::new()), sqlite());
            let open = async |_: &str| SqliteOptions::in_memory().open();
            let shards = ShardTable::from_json(table).unwrap().open(open).await.unwrap();
            let last = Arc::new(shards.iter().last().unwrap().1.clone());
            cases.push(Case::new(form, memory.clone(), memory).await);
            cases.push(Case::new(form, single.clone(), single).await);
            cases.push(Case::new(form, last, Arc::new(shards.view())).await);
        }
        cases
    }

    /// Runs both turns, and undoes the second. Returns the keys of the two payments and of the refund.
    async fn undo_the_second_turn(&self) -> [String; 3] {
        self.remote.always("book", Act::Refuse);
        let _run = self.engine.start(two_turns(self.form, 1)).await.unwrap();
        wait_until!(self.remote.count("refund") == 1);
        [self.remote.keys("pay_out"), self.remote.keys("refund")].concat().try_into().unwrap()
    }
}

fn in_both_cases(key: &str) -> [String; 2] {
    [key.to_lowercase(), key.to_uppercase()]
}

#[tokio::test]
async fn an_effect_is_found_by_its_key_and_its_undo_key() {
    for case in Case::all().await {
        let (operator, form) = (&case.operator, FORMS[case.form]);
        let [first, second, undo] = case.undo_the_second_turn().await;
        assert_eq!([&first, &second, &undo].map(|key| KeyForm::of(key)), [Some(form); 3]);
        assert_eq!(case.remote.notes(), [&*second], "the undo gets the key that the step sent");
        wait_until!(operator.effect(&second).await.unwrap().unwrap().state == EffectState::Undone);
        for (sent, version) in [(&first, 7), (&second, 4)] {
            let effect = operator.effect(sent).await.unwrap().unwrap();
            assert_eq!((&effect.key_in(form), effect.run.0.get_version_num()), (sent, version));
            assert_eq!(effect.undo_key_in(form) == undo, *sent == second);
            for key in in_both_cases(sent) {
                assert_eq!(operator.effect(&key).await.unwrap().as_ref(), Some(&effect));
                assert_eq!(operator.undone_effect(&key).await.unwrap(), None);
            }
            for key in in_both_cases(&effect.undo_key_in(form)) {
                assert_eq!(operator.undone_effect(&key).await.unwrap().as_ref(), Some(&effect));
                assert_eq!(operator.effect(&key).await.unwrap(), None);
            }
            let (mut other_call, mut other_run) = (effect.clone(), effect);
            (other_call.call.0, other_run.run) = (2_000, RunId::fresh());
            for unknown in [other_call, other_run] {
                assert_eq!(operator.undone_effect(&unknown.undo_key_in(form)).await.unwrap(), None);
            }
        }
    }
}

#[tokio::test]
async fn an_adopted_effect_keeps_its_key_in_every_form() {
    for (index, form) in FORMS.into_iter().enumerate() {
        let store = Arc::new(MemoryStore::new());
        let Case { remote, engine, .. } = Case::new(index, store.clone(), store.clone()).await;
        let operator = OperatorClient::new(store).operator(person("ada", Role::Admin));
        remote.always("book", Act::Refuse);
        let adoption = engine.adopt(payment(index)).applied::<pay_out>(&1, "old-17", "the old ledger");
        adoption.by(&operator, "the old system is off").await.unwrap().unwrap();
        let undo = wait_for!(remote.keys("refund").pop());
        assert_eq!((remote.notes(), KeyForm::of(&undo)), (vec!["old-17".to_owned()], Some(form)));
        let effect = operator.undone_effect(&undo).await.unwrap().unwrap();
        assert_eq!((effect.key_in(form), effect.undo_key_in(form)), ("old-17".to_owned(), undo));

        // A request with an unknown outcome is retried under the key that the remote service has seen.
        let adoption = engine.adopt(order(index)).sent::<book>("old-18", "the old log");
        adoption.by(&operator, "the old system is off").await.unwrap().unwrap();
        wait_until!(remote.count("book") == 2);
        assert_eq!(remote.keys("book")[1], "old-18");
    }
}

#[tokio::test]
async fn a_store_without_an_index_of_ids_finds_a_run_by_its_pattern() {
    let store = MinimalStore(Arc::new(MemoryStore::new()));
    let case = suite().into_iter().find(|case| case.name.contains("pattern of its ID")).unwrap();
    assert_eq!(case.answer(Fresh::new(store)).await, case.expected);
}

#[tokio::test]
async fn a_search_finds_a_run_by_the_key_of_an_effect_or_an_undo() {
    for case in Case::all().await {
        let [first, second, undo] = case.undo_the_second_turn().await;
        for (key, effect) in [(&first, &first), (&second, &second), (&undo, &second)] {
            let run = case.operator.effect(effect).await.unwrap().unwrap().run;
            for key in in_both_cases(key) {
                assert_eq!(case.operator.run_named("", &key).await.unwrap(), Some(run), "{key}");
                assert_eq!(case.operator.search(&key).await.unwrap().runs[0].run, run);
            }
        }
    }
}

#[tokio::test]
async fn a_report_names_its_effect_by_a_key_in_any_form() {
    for case in Case::all().await {
        let report = async |report| case.operator.report(report).await.unwrap();
        case.remote.script("pay_out", &[Act::LoseReply]);
        let run = case.engine.start(payment(case.form)).await.unwrap().id();
        let key = wait_for!(case.remote.keys("pay_out").pop());
        let undo_key = case.operator.effect(&key).await.unwrap().unwrap().undo_key_in(FORMS[case.form]);
        assert_eq!(report(Report::applied::<book>(&key, &1)).await, Reported::UnknownKey);
        assert_eq!(report(Report::applied::<pay_out>(undo_key, &1)).await, Reported::UnknownKey);
        let [lower, upper] = in_both_cases(&key);
        assert_eq!(report(Report::applied::<pay_out>(lower, &1)).await, Reported::Settles { run }, "{key}");
        wait_until!(case.remote.count("book") == 1);
        assert_eq!(report(Report::applied::<pay_out>(upper, &1)).await, Reported::Agrees, "{key}");
        assert_eq!(case.remote.count("pay_out"), 1);
    }
}

#[tokio::test]
async fn a_key_that_matches_several_runs_belongs_to_the_one_with_that_call() {
    let store: Arc<dyn OperatorStore> = Arc::new(MemoryStore::new());
    let engine = Engine::builder(store.clone(), FakeRemote::default()).saga::<order>().start().await.unwrap();
    let run = engine.start(order(2)).await.unwrap();
    let _ = run.outcome().await.unwrap();
    let target = KeyTarget::effect(run.id(), CallNumber(0));
    let (pattern, key) = (RunIdPattern::of(target), target.key_in(&target.long_key("book"), KeyForm::Uuid));
    let range = pattern.range().start().0.as_u128()..=pattern.range().end().0.as_u128();
    let mut matching = range.map(|id| RunId(uuid::Uuid::from_u128(id))).filter(|id| pattern.matches(*id));
    for unrelated in [matching.next().unwrap(), matching.next_back().unwrap()] {
        let mut new = new_run(&unrelated.to_string());
        (new.run, new.entries[0].body) = (unrelated, store.journal(run.id(), 0, 1).await.unwrap().remove(0).body);
        store.commit(vec![Write::Create(new)]).await.unwrap();
    }
    assert_eq!(store.runs_matching(pattern).await.unwrap().len(), 3);
    let anna = OperatorClient::new(store).operator(person("anna", Role::Admin));
    assert_eq!(anna.effect(&key).await.unwrap().unwrap().run, run.id());
}
