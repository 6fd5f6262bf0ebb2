/* The tables say what each fault means. They leave out the remedies, which the product prints with the real ids and blocks. */
import { CAUSES, type CauseRow, type FaultCode, OF_ADDRESSES, TROUBLES } from "../../core/model/causes.ts"
import { table } from "./table.ts"

type CodeWithoutText = { [Code in FaultCode]: (typeof CAUSES)[Code] extends { text: string } ? never : Code }[FaultCode]

/** The meaning of each fault that has no fixed `text`. */
const MEANINGS: Readonly<Record<string, string>> = {
  events_skipped: "it may have missed the events of some blocks",
  events_undecodable: "it skipped events that did not decode",
  events_mismatched: "it skipped events that its selector does not describe",
  events_lost: "it skipped events that did not decode, and cannot be read again",
  samples_skipped: "it has not seen the values in some blocks",
  plugin_missing: "it skipped blocks while its plugin was missing",
  unserved: "it skipped blocks that no node served",
  past_unread: "it was edited or disabled before some blocks were read",
  move_unread: "it missed blocks when it moved to another network",
  disabled_unread: "it has a ledger, and missed blocks while it was disabled",
  edit_reorged: "a reorg retracted payments that it matched before you edited it",
  maybe_missed: "it may have missed matches that its source could not rule out",
  children_missed: "it may lack the events of contracts that were found late",
  past_unsent: "it held back past matches that a sink may already have",
  breach_missed: "its predicate was true in skipped blocks, and no alert fired",
  start_unread: "it has not checked the events between the start of its watch and its first block",
  start_unsampled: "it has not checked the values between the start of its watch and its first sample",
  monitor_invalid: "its definition is invalid with the loaded plugins",
  predicate_failing: "its predicate fails",
  selector_failing: "its selector fails, as when a log does not decode",
  list_unread: "the past of its list could not be read",
  blocks_skipping: "it keeps skipping blocks",
  blocks_unserved: "no node serves what it needs",
  monitor_error: "it misses events for another reason",
  events_waiting: "its events wait for a contract read or other lookup",
  events_overdue: "its events have waited too long for a contract read or other lookup",
  events_unjudged: "it failed on earlier events",
  monitor_warning: "its definition probably has a mistake",
  service_unread: "the service that holds a Safe's queue has not returned all of it",
  message_late: "its message template was not rendered in time",

  gap: "a network has skipped blocks",
  gap_unsampled: "state was not read during a gap, so a loss or change that was undone within it raised no alarm",
  server_unreachable: "a server of the cluster does not answer",
  on_hold:
    "payouts or networks with a ledger wait for an operator, because the database is new or may have gone back in time",
  status_incomplete: "a part of the state could not be read, so faults may be missing",
  resource_left_over: "a resource still exists although you removed it from the seeds, or from a program's `resources`",
  network_paused: "a network is paused",
  network_repeats: "a network is paused, because it would deliver a moved monitor's matches again",
  network_failed: "a network cannot run as it is defined",
  network_error: "a network has an error, and keeps trying",
  network_held: "a network waits for a sink",
  reset_refused: "a network waits until a sink accepts a reset",
  network_warning: "a network has a warning",
  network_skipping: "a network keeps skipping blocks to stay at the head, and misses their events",
  journal_gap: "a reorg or rewind went deeper than `journal_depth`",
  recheck_incomplete: "the last recheck failed, or left blocks unchecked",
  sink_failed: "a sink cannot start",
  sink_paused: "a sink is paused",
  sink_blocked: "a sink's deliveries wait until you correct the sink or its service",
  backlog_old: "a sink's oldest delivery has waited too long",
  dead_letters: "a sink has dead letters",
  dead_letters_resent: "a sink has dead letters of payments, which are replayed automatically",
  dead_letters_unjudged: "a sink has dead letters for events that the monitor could not evaluate",
  dead_letters_ended: "a sink has dead letters that cannot be replayed",
  former_recipient: "payments to an address that has left its list are set aside",
  former_sender: "payments from a former own wallet or deposit address are set aside",
  list_change_unsure: "payments are set aside, because they may have been mined before or after a change of a list",
  no_longer_selected: "payments that were mined before a monitor stopped selecting them are set aside",
  orphaned_matches: "a receiver may hold matches that a reorg has removed",
  retractions_given_up: "a receiver lacks retractions that are not resent automatically",
  incidents_left_open: "a sink cannot close incidents that it has opened",
  incidents_of_deleted_sink: "a deleted sink has left incidents open",
  ledger_unsafe: "a ledger gets payments too early, behind a gate, or in a broker's digests",
  matches_repeated: "two monitors report the same payments, which a ledger could credit twice",
  backfill_failed: "a backfill has failed",
  route_warning: "a route probably has a mistake",
  silence_warning: "a silence probably has a mistake",
  action_failed: "an action has failed deliveries",
  action_parked: "an action has parked deliveries",
  action_maybe_duplicate: "an action's parked deliveries may have run under another name",
  action_failing: "a delivery to an action keeps failing, and is still retried",
  action_blocks_skipped: "an action may have missed payments, because the runtime lost its database",
  action_matches_missed:
    "an action may have missed matches, for example because it was disconnected from its monitor, or a release of your program lacked that monitor",
  action_keys_elsewhere: "keyed events went to another event store than an action's, so a repeat can be paid twice",
  action_repeat_refused: "a provider has refused the repeat of a call that it may have paid",
  action_writes_lost: "the program's database has lost an action's writes",
  action_missing: "no process runs an action that has deliveries or applied matches",
} satisfies Record<Exclude<CodeWithoutText, "catching_up">, string>

type Entry = readonly [code: string, row: CauseRow]

const tableNameOf = ([code, { cause = code }]: Entry): string => {
  if (code in TROUBLES) return "faults-of-parts"
  if (code in OF_ADDRESSES) return "faults-of-watches"
  return cause.startsWith("monitor_") ? "faults-of-monitors" : "other-faults"
}

const rowOf = ([code, { cause = code, severity, text = MEANINGS[code] }]: Entry) => {
  if (text === undefined) throw new Error(`the fault ${code} needs a meaning in tools/docs/faults.ts`)
  return [cause === code ? `\`${code}\`` : `\`${code}\` (\`${cause}\`)`, severity, text]
}

/** The range `catching_up` is routine, and becomes `start_unread` before any fault shows it. */
const SHOWN = Object.entries<CauseRow>(CAUSES).filter(([code]) => code !== "catching_up")

export const faultTables = (): Array<[name: string, table: string]> =>
  Array.from(Map.groupBy(SHOWN, tableNameOf), ([name, entries]) => [
    name,
    table(["code", "severity", "meaning"], entries.map(rowOf)),
  ])
