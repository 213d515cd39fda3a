//! The rules of lab 4.

use labtrace::Symptom;

use super::{CLIENT, END_TO_END, Rule, SERVICE, contract, liveness, performance, safety};

// Configurations.
pub const NEXT_NUMBER: Rule =
    safety("configurations are numbered 1, 2, 3 and so on", "contract of `divide`").about(CLIENT);
pub const GROUPS_AS_ASKED: Rule =
    safety("the shards are assigned to exactly the requested groups", "contract of `divide` and `change`")
        .about(CLIENT);
pub const DIVIDED_EVENLY: Rule =
    performance("the groups' shard counts differ by at most one", "contract of `divide`")
        .owned_by(&["4a::divides_evenly"])
        .about(CLIENT);
pub const FEWEST_MOVES: Rule = performance("as few shards move as possible", "contract of `divide`")
    .owned_by(&["4a::moves_few"])
    .about(CLIENT);
pub const SAME_DIVISION: Rule =
    safety("the assignment depends only on the arguments", "contract of `divide`").about(CLIENT);
pub const LIST_GROWS: Rule =
    safety("controllers only append whole lines to the configuration log", "handout 4A").about(CLIENT);
pub const FIRST_LINE_COUNTS: Rule =
    safety("the first line with a given configuration number wins", "handout 4A").about(CLIENT);
pub const NO_NEEDLESS_CONFIG: Rule =
    performance("a no-op change adds no configuration", "contract of `change`")
        .owned_by(&["4b::moves_only_what_changes"])
        .about(CLIENT);

// Groups.
pub const ONE_OWNER: Rule =
    safety("a group serves a shard only between Install and Freeze", "contract of `ShardService`")
        .about(SERVICE);
pub const OWNER_SERVES: Rule =
    liveness("a group serves a shard from Install until the next Freeze", "contract of `ShardService`")
        .about(SERVICE);
pub const REFUSAL_HAS_NO_EFFECT: Rule =
    safety("a request rejected with `NotHere` has no effect, not even on the session", "handout 4A")
        .about(SERVICE);
pub const WRITE_REPLY_IS_EMPTY: Rule =
    contract("the reply to a write carries an empty string", "contract of `Outcome`")
        .owned_by(&["4a::installed_shard_serves"])
        .about(SERVICE);
pub const OLD_NUMBER_IGNORED: Rule =
    safety("a stale or duplicate migration step has no effect", "contract of `ShardService`").about(SERVICE);
pub const NUMBERS_ARE_PER_SHARD: Rule = contract(
    "a step is stale only if its own shard has a higher configuration number",
    "contract of `ShardService`",
)
.owned_by(&["4b::old_delete_ignored"])
.about(SERVICE);
pub const MISMATCHED_STEP_IGNORED: Rule = contract(
    "a Freeze or Delete that does not match the shard's status and configuration number has no effect",
    "contract of `freeze` and `delete`",
)
.owned_by(&["4b::old_delete_ignored"])
.about(SERVICE);
pub const CONTENT_KEPT: Rule =
    safety("a group returns a frozen shard's data until that migration's Delete", "contract of `freeze`")
        .about(SERVICE);
pub const CONTENT_IS_WHOLE: Rule =
    safety("the shard data includes every write that the old group executed", "contract of `freeze`")
        .about(SERVICE);
pub const SESSIONS_MOVE: Rule =
    safety("sessions move with their shard", "contract of `execute`").about(SERVICE);
pub const OTHER_SHARDS_STAY: Rule =
    safety("a migration does not affect other shards", "handout 4B").about(SERVICE);
pub const CONTENT_DROPPED: Rule =
    performance("a group discards the data of a deleted shard", "contract of `delete`")
        .owned_by(&["4c::content_leaves_disk"])
        .about(SERVICE);
pub const DELETED_IS_NOT_RETURNED: Rule =
    contract("after Delete, a group no longer returns the shard's data", "contract of `delete`")
        .owned_by(&["4b::deletes_one_shard"])
        .about(SERVICE);
pub const SHARDS_IN_SNAPSHOT: Rule =
    safety("a snapshot contains each shard's data, configuration number and status", "handout 4C")
        .about(SERVICE);

// Controllers.
pub const LIST_DECIDES: Rule =
    safety("a controller moves shards only as the configuration log specifies", "handouts 4B, 4C")
        .about(CLIENT);
pub const CHANGE_IS_BALANCED: Rule = performance(
    "a controller's new configuration is balanced, and moves as few shards as possible from the newest one",
    "contract of `change`",
)
.owned_by(&["4c::acts_on_the_list_only"])
.about(CLIENT);
pub const CONTENT_ARRIVES: Rule =
    safety("Install carries the shard data that Freeze returned", "handout 4B").about(CLIENT);
pub const NO_INSTALL_WITHOUT_DATA: Rule =
    contract("a controller sends no Install if Freeze returned `None`", "contract of `freeze`")
        .owned_by(&["4c::finishes_any_step"])
        .about(CLIENT);
pub const OLD_COPY_DELETED: Rule =
    contract("a change is done only after the old groups have acknowledged Delete", "handout 4B")
        .owned_by(&["4b::asks_until_answered"])
        .about(CLIENT);
pub const INSTALL_BEFORE_DELETE: Rule =
    safety("a shard is deleted only after its new group has installed it", "handout 4B").about(CLIENT);
pub const DONE_COMES_LAST: Rule =
    safety("`done` is appended only after every migration step has been acknowledged", "handouts 4A, 4B")
        .about(CLIENT);
pub const ONE_CHANGE_AT_A_TIME: Rule =
    safety("a configuration is appended only after the previous one is done", "handout 4C").about(CLIENT);
pub const RETURNS_WHEN_DONE: Rule = safety(
    "a controller returns only after the configuration is marked done in the configuration log",
    "contract of `change` and `finish`",
)
.about(CLIENT);
pub const DONE_IS_NOT_REPEATED: Rule =
    performance("a controller does not repeat a configuration that is already done", "contract of `finish`")
        .owned_by(&["4c::finishes_any_step"])
        .about(CLIENT);
pub const CONTROLLER_RETURNS: Rule = liveness(
    "a controller returns if the groups that it still needs are available",
    "contract of `ShardController`",
)
.about(CLIENT);
pub const MOVED_SOON: Rule = performance("a migration blocks clients only briefly", "median over all seeds")
    .owned_by(&["4b::pause"])
    .about(CLIENT)
    .shows_as(Symptom::Latency);
pub const FAST_DURING_MIGRATION: Rule =
    performance("a blocked migration does not slow down other shards", "median over all seeds")
        .owned_by(&["4b::others_go_on"])
        .about(CLIENT)
        .shows_as(Symptom::Latency);

// Clients.
pub const CLIENT_FINDS_GROUP: Rule = liveness(
    "an operation returns if the group that owns its shard is available",
    "contract of `ShardClient`",
)
.about(END_TO_END);
pub const LIST_READ_SELDOM: Rule = performance(
    "a client rereads the configuration log only if a group rejects a request or does not respond",
    "handout 4A",
)
.owned_by(&["4a::list_read_seldom"])
.about(CLIENT);
