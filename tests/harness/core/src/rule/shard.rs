//! The rules of lab 4.

use labtrace::analysis::Symptom;

use super::{CLIENT, END_TO_END, Rule, SERVICE, contract, liveness, performance, safety};

rules! {
    // Configurations.
    NEXT_NUMBER =
        safety("configurations are numbered 1, 2, 3 and so on", "contract of `divide`").about(CLIENT)
        .judging(&"divide");
    GROUPS_AS_ASKED = safety(
        "the shards are assigned to exactly the requested groups",
        "contract of `divide` and `change`",
    ).about(CLIENT).judging(&"divide");
    DIVIDED_EVENLY = performance("the groups' shard counts differ by at most one", "contract of `divide`")
        .owned_by(&["4a::divides_evenly"]).about(CLIENT).judging(&"divide");
    FEWEST_MOVES = performance("as few shards move as possible", "contract of `divide`")
        .owned_by(&["4a::moves_few"]).about(CLIENT).judging(&"divide");
    SAME_DIVISION =
        safety("the assignment depends only on the arguments", "contract of `divide`").about(CLIENT)
        .judging(&"divide");
    LIST_GROWS =
        safety("controllers only append whole lines to the configuration log", "handout 4A").about(CLIENT);
    FIRST_LINE_COUNTS =
        safety("the first line with a given configuration number wins", "handout 4A").about(CLIENT)
        .judging(&"newest");
    NO_NEEDLESS_CONFIG = performance("a no-op change adds no configuration", "contract of `change`")
        .owned_by(&["4b::moves_only_what_changes"]).about(CLIENT);

    // Groups.
    ONE_OWNER =
        safety("a group serves a shard only between Install and Freeze", "contract of `ShardService`")
            .about(SERVICE);
    OWNER_SERVES =
        liveness("a group serves a shard from Install until the next Freeze", "contract of `ShardService`")
            .about(SERVICE);
    REFUSAL_HAS_NO_EFFECT =
        safety("a request rejected with `NotHere` has no effect, not even on the session", "handout 4A")
            .about(SERVICE);
    WRITE_REPLY_IS_EMPTY = contract("the reply to a write carries an empty string", "contract of `Outcome`")
        .owned_by(&["4a::installed_shard_serves"]).about(SERVICE);
    OLD_NUMBER_IGNORED =
        safety("a stale or duplicate migration step has no effect", "contract of `ShardService`")
            .about(SERVICE);
    NUMBERS_ARE_PER_SHARD = contract(
        "a step is stale only if its own shard has a higher configuration number",
        "contract of `ShardService`",
    ).owned_by(&["4b::old_delete_ignored"]).about(SERVICE);
    MISMATCHED_STEP_IGNORED = contract(
        "a Freeze or Delete that does not match the shard's status and configuration number has no effect",
        "contract of `freeze` and `delete`",
    ).owned_by(&["4b::old_delete_ignored"]).about(SERVICE);
    CONTENT_KEPT =
        safety("a group returns a frozen shard's data until that migration's Delete", "contract of `freeze`")
            .about(SERVICE);
    CONTENT_IS_WHOLE =
        safety("the shard data includes every write that the old group executed", "contract of `freeze`")
            .about(SERVICE);
    SESSIONS_MOVE = safety("sessions move with their shard", "contract of `execute`").about(SERVICE);
    OTHER_SHARDS_STAY = safety("a migration does not affect other shards", "handout 4B").about(SERVICE);
    CONTENT_DROPPED = performance("a group discards the data of a deleted shard", "contract of `delete`")
        .owned_by(&["4c::content_leaves_disk"]).about(SERVICE);
    HISTORY_DROPPED = performance("a snapshot holds the current state, not the history of requests", "handout 4C")
        .owned_by(&["4c::content_leaves_disk"]).about(SERVICE);
    DELETED_IS_NOT_RETURNED =
        contract("after Delete, a group no longer returns the shard's data", "contract of `delete`")
            .owned_by(&["4b::deletes_one_shard"]).about(SERVICE);
    SHARDS_IN_SNAPSHOT =
        safety("a snapshot contains each shard's data, configuration number and status", "handout 4C")
            .about(SERVICE);

    // Controllers.
    LIST_DECIDES =
        safety("a controller moves shards only as the configuration log specifies", "handouts 4B, 4C")
            .about(CLIENT);
    CHANGE_IS_BALANCED = performance(
        "a controller's new configuration is balanced, and moves as few shards as possible from the newest one",
        "contract of `change`",
    ).owned_by(&["4c::acts_on_the_list_only"]).about(CLIENT);
    CONTENT_ARRIVES =
        safety("Install carries the shard data that Freeze returned", "handout 4B").about(CLIENT);
    NO_INSTALL_WITHOUT_DATA =
        contract("a controller sends no Install if Freeze returned `None`", "contract of `freeze`")
            .owned_by(&["4c::finishes_any_step"]).about(CLIENT);
    OLD_COPY_DELETED =
        contract("a change is done only after the old groups have acknowledged Delete", "handout 4B")
            .owned_by(&["4b::asks_until_answered"]).about(CLIENT);
    INSTALL_BEFORE_DELETE =
        safety("a shard is deleted only after its new group has installed it", "handout 4B").about(CLIENT);
    DONE_COMES_LAST =
        safety("`done` is appended only after every migration step has been acknowledged", "handouts 4A, 4B")
            .about(CLIENT);
    ONE_CHANGE_AT_A_TIME =
        safety("a configuration is appended only after the previous one is done", "handout 4C").about(CLIENT);
    RETURNS_WHEN_DONE = safety(
        "a controller returns only after the configuration is marked done in the configuration log",
        "contract of `change` and `finish`",
    ).about(CLIENT);
    DONE_IS_NOT_REPEATED = performance(
        "a controller does not repeat a configuration that is already done",
        "contract of `finish`",
    ).owned_by(&["4c::finishes_any_step"]).about(CLIENT);
    CONTROLLER_RETURNS = liveness(
        "a controller returns if the groups that it still needs are available",
        "contract of `ShardController`",
    ).about(CLIENT);
    MOVED_SOON = performance("a migration blocks clients only briefly", "median over all seeds")
        .owned_by(&["4b::pause"]).about(CLIENT).shows_as(Symptom::Latency);
    FAST_DURING_MIGRATION =
        performance("a blocked migration does not slow down other shards", "median over all seeds")
            .owned_by(&["4b::others_go_on"]).about(CLIENT).shows_as(Symptom::Latency);

    // Clients.
    CLIENT_FINDS_GROUP = liveness(
        "an operation returns if the group that owns its shard is available",
        "contract of `ShardClient`",
    ).about(END_TO_END);
    LIST_READ_SELDOM = performance(
        "a client rereads the configuration log only if a group rejects a request or does not respond",
        "handout 4A",
    ).owned_by(&["4a::list_read_seldom"]).about(CLIENT);
}
