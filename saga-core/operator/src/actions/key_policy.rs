//! Reading and changing the key policy of a store.

use super::execution::{ActionResult, Execution, Mode, refuse};
use crate::{Operator, Refusal};
use saga_engine::ClientError;
use saga_model::contract::duration::LONGEST;
use saga_store::start_keys::{KeyPolicy, KeyRegisters, StoredKeyPolicy, create_seed};
use saga_store::{Capability, Store};

fn shards_of(store: &dyn Store) -> Vec<&dyn Store> {
    let shards = store.shards();
    if shards.is_empty() { vec![store] } else { shards }
}

impl Operator {
    /// Returns the key policy of the store, or `None` if its shards have different ones.
    pub async fn key_policy(&self) -> Result<Option<KeyPolicy>, ClientError> {
        let mut policies = Vec::new();
        for shard in shards_of(&*self.client.unrestricted().store) {
            policies.push(KeyRegisters::read(shard, None).await?.policy()?);
        }
        policies.dedup();
        Ok(if policies.len() == 1 { policies.pop() } else { None })
    }

    pub(super) async fn set_key_policy(&self, execution: &mut Execution<'_>, policy: KeyPolicy) -> ActionResult {
        if policy.remember_for > LONGEST {
            return refuse(Refusal::InvalidInput("keys can be remembered for at most 36500d".to_owned()));
        }
        let shards = shards_of(&*self.client.store);
        for shard in &shards {
            if !shard.supports(Capability::KeyPolicy).await? {
                let method = Capability::KeyPolicy.method();
                return refuse(Refusal::InvalidState(format!(
                    "this store cannot enforce a key policy: see `{method}`"
                )));
            }
        }
        execution.add_to_token(&self.key_policy().await?);
        // A seed has no effect without the policy, so it can stay if the action is refused.
        for shard in shards {
            if let Some(registers) = shard.registers()
                && !matches!(execution.mode, Mode::Plan)
            {
                create_seed(registers).await?;
            }
        }
        let stored = StoredKeyPolicy { policy, at: Some(self.client.now().await?) };
        self.write_setting(execution, StoredKeyPolicy::ID, Some(stored)).await
    }
}
