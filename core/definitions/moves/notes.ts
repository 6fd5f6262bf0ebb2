/*
 * What is remembered about monitors that move between networks. A note is stored as a seed record, so that it commits with
 * its change and reaches every process. It has no path and an id that no resource can have.
 */
import type { Cursor } from "../../model/cursor.ts"
import type { SeedRecord } from "../../storage/stored.ts"
import type { MonitorTable } from "../catalog/monitor-table.ts"

/** A monitor whose network is paused, because it would deliver the monitor's matches again. */
interface HeldMove {
  readonly network: string
  /** The monitors that it replaces under another id. */
  readonly formerIds: ReadonlyArray<string>
  /** Those of them that still run, but whose actions have moved on. Their networks must not read either. */
  readonly abandoned: ReadonlyArray<string>
  /** The cursor up to which its former networks have read for it. */
  readonly readTo: Cursor
  /** The text of the fault. */
  readonly text: string
}

interface DeletedNetwork {
  readonly module: string
  /** Its chain, or null if neither its config nor its nodes have told it. */
  readonly chain: string | null
  readonly readTo: Cursor
}

const SUFFIX = " (note)"

/** The record that stores a note. Null removes the note. */
const recordOf = (kind: "monitor" | "network", id: string, note: object | null): SeedRecord => ({
  kind,
  id: id + SUFFIX,
  path: "",
  hash: note === null ? "" : JSON.stringify(note),
})

export const heldMoveRecord = (monitor: string, note: HeldMove | null) => recordOf("monitor", monitor, note)

export const deletedNetworkRecord = (network: string, note: DeletedNetwork) => recordOf("network", network, note)

/** This process's copy of the notes. */
export class MoveNotes {
  /** The held moves, by monitor. */
  readonly held = new Map<string, HeldMove>()
  readonly deletedNetworks = new Map<string, DeletedNetwork>()

  /** Takes up a stored record, if it is a note. */
  read({ kind, id, hash }: SeedRecord): void {
    if (!id.endsWith(SUFFIX)) return
    const notes = kind === "monitor" ? this.held : this.deletedNetworks
    const subject = id.slice(0, -SUFFIX.length)
    if (hash === "") notes.delete(subject)
    else notes.set(subject, JSON.parse(hash))
  }

  /** The reason for each network that a move pauses. Disabling or deleting the monitor ends that pause. */
  pausedNetworks(monitors: MonitorTable): ReadonlyMap<string, string> {
    const networksOf = (id: string) => {
      const definition = monitors.get(id)?.stored.definition
      return definition?.enabled ? [definition.network] : []
    }
    const active = [...this.held].filter(([id, { network }]) => networksOf(id).includes(network))
    return new Map(
      active.flatMap(([, { network, abandoned, text }]) =>
        [network, ...abandoned.flatMap(networksOf)].map((id) => [id, text] as const),
      ),
    )
  }
}
