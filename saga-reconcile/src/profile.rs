//! Saves and loads settings as a JSON profile.

use crate::error::{Error, excerpt};
use crate::options::Options;
use crate::setting::Setting;
use saga_operator::text::decode_file;
use serde::Serialize;
use serde_json::Value;
use std::collections::BTreeMap;
use std::io::Read;
use std::path::Path;

const MAX_PROFILE_BYTES: u64 = 1024 * 1024;

#[derive(Serialize)]
#[serde(untagged)]
enum Values {
    One(String),
    Several(Vec<String>),
}

fn name(setting: Setting) -> &'static str {
    setting.flag().trim_start_matches('-')
}

impl Options {
    /// Applies the settings in a file written by [`Options::save_profile`]. Later calls to [`Options::set`] override
    /// them.
    ///
    /// # Errors
    /// Fails if the file cannot be read, is larger than 1 MiB, or has an unknown setting or an invalid value.
    pub fn load_profile(&mut self, path: &Path) -> Result<(), Error> {
        let invalid = |reason: String| Error::Setting(format!("profile {}: {reason}", path.display()));
        let mut bytes = Vec::new();
        let read = std::fs::File::open(path).and_then(|file| file.take(MAX_PROFILE_BYTES + 1).read_to_end(&mut bytes));
        let size = read.map_err(|error| invalid(error.to_string()))?;
        if size as u64 > MAX_PROFILE_BYTES {
            return Err(invalid("the file is larger than 1 MiB".to_owned()));
        }
        let json = decode_file(&bytes).map_err(invalid)?;
        let settings: BTreeMap<String, Value> = serde_json::from_str(&json).map_err(|error| {
            let example = r#"{"amount-column": "Gross"}"#;
            invalid(format!("line {}: expected a JSON object, such as {example}", error.line()))
        })?;
        for (key, values) in settings {
            let setting = Setting::ALL.into_iter().find(|setting| name(*setting) == key);
            let setting = setting.ok_or_else(|| invalid(format!("unknown setting `{}`", excerpt(&key))))?;
            for value in values.as_array().map_or(std::slice::from_ref(&values), Vec::as_slice) {
                let value = match value {
                    Value::String(text) => text.clone(),
                    Value::Number(number) => number.to_string(),
                    _ => return Err(invalid(format!("`{key}`: expected a string, a number or a list of them"))),
                };
                self.set(setting, &value).map_err(|error| invalid(error.to_string()))?;
            }
        }
        Ok(())
    }

    /// Writes all settings except the period to a file.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn save_profile(&self, path: &Path) -> Result<(), Error> {
        let mut settings = BTreeMap::new();
        for (setting, value) in &self.given {
            let values = match (setting, settings.remove(name(*setting))) {
                (Setting::From | Setting::To, _) => continue,
                (Setting::Column | Setting::Meaning, Some(Values::Several(known))) => {
                    Values::Several([known, vec![value.clone()]].concat())
                }
                (Setting::Column | Setting::Meaning, _) => Values::Several(vec![value.clone()]),
                _ => Values::One(value.clone()),
            };
            settings.insert(name(*setting), values);
        }
        std::fs::write(path, serde_json::to_string_pretty(&settings)? + "\n")
            .map_err(|error| Error::Setting(format!("cannot write the profile {}: {error}", path.display())))
    }
}
