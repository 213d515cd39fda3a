//! The warnings of `doctor` about the place and the time of builds. None of these changes a verdict.

use std::env;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use crate::build::record::latest_build;
use crate::build::workspace::Workspace;
use crate::kit::Kit;
use crate::kit::inputs::Inputs;

/// How the folders of services that sync files are named, each with its service. The name of an account may follow.
const SYNCED: [(&str, &str); 13] = [
    ("OneDrive", "OneDrive"),
    ("Dropbox", "Dropbox"),
    ("Google Drive", "Google Drive"),
    ("GoogleDrive", "Google Drive"),
    ("My Drive", "Google Drive"),
    ("iCloudDrive", "iCloud"),
    ("Mobile Documents", "iCloud"),
    ("Nextcloud", "Nextcloud"),
    ("ownCloud", "ownCloud"),
    ("Nutstore", "Nutstore"),
    ("我的坚果云", "Nutstore"),
    ("BaiduSyncdisk", "Baidu Netdisk"),
    // macOS keeps the folders of all other services here.
    ("CloudStorage", "a cloud service"),
];

/// The variables in which Windows names OneDrive's folders, which a user can rename.
const ONE_DRIVE: [&str; 3] = ["OneDrive", "OneDriveCommercial", "OneDriveConsumer"];

/// A file server's clock may be ahead by this much without a warning.
const CLOCK_MARGIN: Duration = Duration::from_secs(120);

pub(super) fn all(kit: &Kit) -> Vec<String> {
    [synced_folder(kit), build_dir(kit), clock(kit)].into_iter().flatten().collect()
}

fn synced_folder(kit: &Kit) -> Option<String> {
    // `target` may be a link that leads out of the synced folder.
    let real = |folder: &Path| folder.canonicalize().unwrap_or_else(|_| folder.into());
    let one_drive: Vec<PathBuf> =
        ONE_DRIVE.iter().filter_map(env::var_os).map(|folder| real(folder.as_ref())).collect();
    let service = service_of(&real(kit.target()), &one_drive)?;
    Some(format!(
        "{service} syncs the folder in which Cargo builds. That uploads gigabytes, and can make builds fail. Set \
         CARGO_TARGET_DIR to a folder that is not synced: see \"Cargo's settings\" in handouts/src/0-setup.md."
    ))
}

fn service_of(target: &Path, one_drive: &[PathBuf]) -> Option<&'static str> {
    if one_drive.iter().any(|folder| folder.is_absolute() && target.starts_with(folder)) {
        return Some("OneDrive");
    }
    for (start, service) in SYNCED {
        for name in target {
            let name = name.to_string_lossy();
            if name.strip_prefix(start).is_some_and(|rest| rest.is_empty() || rest.starts_with([' ', '-'])) {
                return Some(service);
            }
        }
    }
    None
}

fn build_dir(kit: &Kit) -> Option<String> {
    let workspace = Workspace::as_configured(kit).ok()?;
    if workspace.build_directory? == workspace.target_directory {
        return None;
    }
    Some(
        "The kit ignores Cargo's `build.build-dir`. To build elsewhere, set `build.target-dir` instead."
            .into(),
    )
}

fn clock(kit: &Kit) -> Option<String> {
    let newest = Inputs::read(kit).0.values().map(|input| input.modified).max().max(latest_build(kit))?;
    if newest <= SystemTime::now() + CLOCK_MARGIN {
        return None;
    }
    Some(
        "Some of the kit's files are dated in the future, so builds are slower until then. Check this computer's clock \
         and time zone."
            .into(),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_synced_folder_is_known_by_its_name_or_by_a_variable() {
        let renamed = [env::temp_dir().join("Cloud"), PathBuf::new()];
        for (folder, service) in [
            ("OneDrive - University/Desktop", Some("OneDrive")),
            ("Library/CloudStorage/GoogleDrive-ann", Some("Google Drive")),
            ("Library/CloudStorage/Box-Box", Some("a cloud service")),
            ("Library/Mobile Documents/com~apple~CloudDocs", Some("iCloud")),
            ("Dropbox (Personal)", Some("Dropbox")),
            ("Cloud/courses", Some("OneDrive")),
            ("Documents", None),
            ("DropboxClone", None),
        ] {
            assert_eq!(
                service_of(&env::temp_dir().join(folder).join("kit/target"), &renamed),
                service,
                "{folder}"
            );
        }
    }
}
