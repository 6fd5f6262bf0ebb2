import { Migration } from "@mikro-orm/migrations"
import { Predicate, Record, Struct } from "effect"
import { revisionOf } from "../../model/canonical.ts"
import type { MonitorDefinition } from "../../model/resource.ts"
import type { Derivation } from "../../model/watch.ts"
import { endSeries } from "../operations/alerts.ts"
import { keepRevision } from "../operations/former-revisions.ts"
import { pinSeverity } from "../operations/match-counts.ts"
import { removePlots, resetActivity } from "../operations/monitor-activity.ts"
import { removeBackfill } from "../operations/rereads.ts"
import type { SkippedRange } from "../stored.ts"

/** The fields of a watched address's stored `state` that migrations read or change. */
interface State {
  readonly monitors?: Readonly<Record<string, { readonly preset: string; readonly reveals?: string }>>
  readonly usual?: ReadonlyArray<string>
}

/** The presets that 0.5.0 lacks. */
export const LATER_PRESETS: ReadonlyArray<string> = ["setting-changed", "safe-queued"]

/** By the kind of queue, the event with which 0.5.0 reports a new call. It reports none of a Safe or a Zodiac Delay. */
const SCHEDULING_EVENTS: Readonly<Record<string, string>> = {
  timelock:
    "event CallScheduled(bytes32 indexed id, uint256 indexed index, address target, uint256 value, bytes data, bytes32 predecessor, uint256 delay)",
  "compound-timelock":
    "event QueueTransaction(bytes32 indexed txHash, address indexed target, uint256 value, string signature, bytes data, uint256 eta)",
  governor:
    "event ProposalCreated(uint256 proposalId, address proposer, address[] targets, uint256[] values, string[] signatures, bytes[] calldatas, uint256 voteStart, uint256 voteEnd, string description)",
}

export const stateOf = ({ state }: Derivation): State => (state ?? {}) as State

export const queueOf = ({ selector: { each } }: MonitorDefinition) =>
  Predicate.hasProperty(each, "queue") ? (each as { readonly queue: string; readonly address: string }) : undefined

/** The monitor that only reports the new calls of a monitor's queue, as 0.5.0 derives it. Null if 0.5.0 has none. */
const successorOf = (monitor: MonitorDefinition): MonitorDefinition | null => {
  const { queue = "", address = "" } = queueOf(monitor) ?? {}
  const event = SCHEDULING_EVENTS[queue]
  if (event === undefined) return null
  const include = queue === "governor" ? ["calls"] : ["transaction", "calls"]
  return { ...monitor, selector: { kind: "event", address, event: [event], include }, predicate: null, gate: null }
}

/** A derived monitor that a downgrade removes, and the monitor that then takes its id. */
export interface Removal {
  readonly monitor: MonitorDefinition
  readonly successor: MonitorDefinition | null
}

/** Finds the derived monitors that 0.5.0 cannot run or keep current: those of queues, and those of presets that it lacks. */
export const removalsIn = (
  monitors: ReadonlyArray<MonitorDefinition>,
  derivations: ReadonlyArray<Derivation>,
): ReadonlyArray<Removal> => {
  const presets = new Map(
    derivations.flatMap((one) => one.monitors.map((id) => [id, stateOf(one).monitors?.[id]?.preset])),
  )
  return monitors
    .filter(({ id }) => presets.has(id))
    .filter((monitor) => queueOf(monitor) !== undefined || LATER_PRESETS.includes(presets.get(monitor.id) ?? ""))
    .map((monitor) => ({ monitor, successor: successorOf(monitor) }))
}

/**
 * A derivation as 0.5.0 reads it. That release inspects the address at once, because it cannot use the stored
 * inspections, and then replaces each successor by its own monitor.
 *
 * @param successors by the id of each removed monitor
 */
const earlierDerivation = (derivation: Derivation, successors: ReadonlyMap<string, Removal["successor"]>): object => {
  const isKept = (id: string) => successors.get(id) !== null
  const { monitors = {}, usual = [], ...state } = stateOf(derivation)
  return {
    ...Struct.omit(derivation, ["vocabularies", "added", "editedAfter", "replaced"]),
    monitors: derivation.monitors.filter(isKept),
    since: Record.filter(derivation.since ?? {}, (_, id) => !successors.has(id)),
    ofControllers: derivation.ofControllers?.filter(isKept),
    state: {
      ...Record.filter(state as Record<string, unknown>, (_, key) => key !== "profile" && key !== "uncountedSince"),
      monitors: Record.map(
        Record.filter(monitors, (_, id) => isKept(id)),
        (made, id) => (successors.has(id) ? { ...made, isStale: true } : made),
      ),
      usual: usual.filter((preset) => !LATER_PRESETS.includes(preset)),
      findings: null,
      recheckAt: 0,
    },
  }
}

/** Deletes a monitor as a server does: its matches keep their wording, and the next start resolves its alerts. */
export const removeMonitor = async (migration: Migration, monitor: MonitorDefinition): Promise<void> => {
  const em = migration.getEntityManager()
  const { id, network, severity = "warning" } = monitor
  await keepRevision(em, id, severity)
  await pinSeverity(em, network, id, severity, null)
  await endSeries(em, id, "monitor_deleted")
  for (const forget of [removeBackfill, resetActivity, removePlots]) await forget(em, id)
  await migration.execute("delete from gate_hits where monitor = ?", [id])
  await migration.execute("delete from monitors where id = ?", [id])
}

/**
 * Changes no table. It keeps 0.5.0 from opening a database whose monitors of waiting calls would stop its networks, or
 * whose watches have an `abi` that it cannot load.
 */
export class WaitingCalls extends Migration {
  override up(): void {}

  /** Takes back what watches have derived. What users have declared is left to backup/unsupported.ts and unreadable.ts. */
  override async down(): Promise<void> {
    const monitors = await this.execute("select definition from monitors order by id")
    const rows = await this.execute("select id, derivation from derivations")
    const derivations = new Map(rows.map((row): [string, Derivation] => [row["id"], JSON.parse(row["derivation"])]))
    const removals = removalsIn(
      monitors.map((row) => JSON.parse(row["definition"])),
      [...derivations.values()],
    )
    for (const { monitor, successor } of removals) {
      await removeMonitor(this, monitor)
      if (successor !== null) await this.#add(successor)
    }
    const successors = new Map(removals.map(({ monitor, successor }) => [monitor.id, successor]))
    for (const [id, derivation] of derivations) {
      // Release 0.5.0 reports an address that waits too long for its first inspection only if it has no derivation.
      if (derivation.inspectedAt === null) await this.execute("delete from derivations where id = ?", [id])
      else {
        const earlier = JSON.stringify(earlierDerivation(derivation, successors))
        await this.execute("update derivations set derivation = ? where id = ?", [earlier, id])
      }
    }
    await this.#forgetRepetitions()
    // Release 0.5.0 would finish a backfill with `again` without repeating anything, and call it done.
    await this.execute(`update rereads set state = 'failed', reason = 'a downgrade has ended it, and only 0.6.0 can send again'
      where state = 'running' and request like '%"again":true%'`)
  }

  /** Stores a monitor, which judges from its network's checkpoint on. So it also sees what happens while no server runs. */
  async #add(monitor: MonitorDefinition): Promise<void> {
    const matchRevision = revisionOf(Struct.pick(monitor, ["network", "selector", "predicate", "gate"]))
    await this.execute(
      "insert into monitors (id, network, definition, revision, match_revision) values (?, ?, ?, ?, ?)",
      [monitor.id, monitor.network, JSON.stringify(monitor), revisionOf(monitor), matchRevision],
    )
  }

  /** Removes the records of the fault `matches_repeated`, which 0.5.0 would take for lasting errors of decoding. */
  async #forgetRepetitions(): Promise<void> {
    for (const { id, skipped } of await this.execute(
      "select id, skipped from monitors where skipped like '%repetition%'",
    )) {
      const kept = (JSON.parse(skipped) as ReadonlyArray<SkippedRange>).filter(
        ({ subject }) => subject !== "repetition",
      )
      await this.execute("update monitors set skipped = ? where id = ?", [JSON.stringify(kept), id])
    }
  }
}
