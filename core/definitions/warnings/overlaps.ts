/* Finds the monitors that report what another monitor of their network reports too, so that a ledger would count it twice. */
import { Result } from "effect"
import type { Fields } from "../../model/fields.ts"
import type { NetworkDefinition } from "../../model/resource.ts"
import type { Overlap, Repetition, SourcePlugin } from "../../plugin/contract/source.ts"
import { idOf, type MonitorEntry, trackedOf } from "../catalog/monitor-table.ts"
import { decodedConfigOf } from "../catalog/network-plugin.ts"

interface Resources {
  readonly networkOf: (id: string) => NetworkDefinition | undefined
  readonly sourceOf: (network: NetworkDefinition) => SourcePlugin | undefined
  /** The monitors of a network. It is the same array until a monitor is put or deleted. */
  readonly monitorsOf: (network: string) => ReadonlyArray<MonitorEntry>
  readonly isCountedOnce: (monitors: ReadonlyArray<MonitorEntry>) => boolean
}

interface Reporter {
  readonly group: string
  readonly monitor: MonitorEntry
}

const NO_OVERLAP: Overlap = { reports: [], repeats: [] }

const textOf = ({ reason }: Repetition, other: string): string =>
  `this monitor and ${other} report the same thing twice: ${reason}`

/** Compares what the sources declare of their monitors in the hook `overlapOf`. */
export class Overlaps {
  readonly #resources: Resources
  readonly #declared = new WeakMap<MonitorEntry, Overlap>()
  /** For the monitors of a network: the enabled monitors that report each group of events. */
  readonly #reporters = new WeakMap<ReadonlyArray<MonitorEntry>, ReadonlyMap<string, ReadonlyArray<Reporter>>>()

  constructor(resources: Resources) {
    this.#resources = resources
  }

  /** Whether a change of another monitor can change the problem of this one. */
  mayRepeat(entry: MonitorEntry): boolean {
    return this.#declaredBy(entry).repeats.length > 0
  }

  /** Explains how a match of this monitor repeats one of another monitor. Returns null if it does not. */
  repetitionIn(entry: MonitorEntry, fields: Fields): string | null {
    for (const repetition of this.#declaredBy(entry).repeats) {
      const other = fields[repetition.field] === repetition.value ? this.#reporterOf(entry, repetition) : undefined
      if (other !== undefined) return textOf(repetition, other)
    }
    return null
  }

  /**
   * Explains how a monitor has repeated the matches of another, or is expected to. Returns null if neither holds, and
   * also once the other monitor is gone.
   */
  problemOf(entry: MonitorEntry): string | null {
    const overlapping = this.#declaredBy(entry).repeats.flatMap((repetition) => {
      const other = this.#reporterOf(entry, repetition)
      return other === undefined ? [] : [{ repetition, other }]
    })
    if (overlapping.length === 0) return null
    const first = trackedOf(entry)?.findings.firstRepetition
    if (first != null) return `since block ${first.from}, ${first.reason}`
    const expected = overlapping.find(({ repetition }) => repetition.isExpected)
    return expected === undefined ? null : textOf(expected.repetition, expected.other)
  }

  #declaredBy(entry: MonitorEntry): Overlap {
    const known = this.#declared.get(entry)
    if (known !== undefined) return known
    const { enabled, network: id, predicate } = entry.stored.definition
    const network = this.#resources.networkOf(id)
    const plugin = network && this.#resources.sourceOf(network)
    if (!enabled || Result.isFailure(entry.active) || plugin?.overlapOf === undefined) return NO_OVERLAP
    const config = decodedConfigOf(plugin, network!)
    if (Result.isFailure(config)) return NO_OVERLAP
    const declared = plugin.overlapOf(entry.active.success.selector, config.success, predicate) ?? NO_OVERLAP
    this.#declared.set(entry, declared)
    return declared
  }

  /** Finds a monitor that reports these events too, unless the actions of both count such a payment once. */
  #reporterOf(entry: MonitorEntry, { groups }: Repetition): string | undefined {
    const monitors = this.#resources.monitorsOf(entry.stored.definition.network)
    let reporters = this.#reporters.get(monitors)
    if (reporters === undefined) {
      const reported = monitors.flatMap((one) =>
        this.#declaredBy(one).reports.map((group) => ({ group, monitor: one })),
      )
      this.#reporters.set(monitors, (reporters = Map.groupBy(reported, ({ group }) => group)))
    }
    const other = groups
      .values()
      .flatMap((group) => reporters.get(group)?.toReversed() ?? [])
      .find(({ monitor }) => !this.#resources.isCountedOnce([entry, monitor]))
    return other && idOf(other.monitor)
  }
}
