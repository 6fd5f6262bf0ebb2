import { Effect } from "effect"
import { indexInBlock } from "../../server/devnet/simulated/faults/numbering.ts"
import { checkLateGate } from "./late-gates.ts"
import type { Life } from "./life.ts"
import { groupOf, type Hit, hitsOf, keyOf } from "./oracle.ts"
import { isRuleMonitor } from "./rules/matches.ts"
import { CHANGING, type GateSetup, type MonitorSetup, NETWORK } from "./setup.ts"
import { waitAsItFalls } from "./waits.ts"
import type { Simulation } from "./simulation.ts"
import { standingPage } from "../core/storage/standing.ts"

/**
 * How long a runtime may find no omitted log while a node is healthy, in real ms. A recovered node may still be
 * deprioritised for half of that time.
 */
const FIND_MS = 12_000

/** The same for a mutant, which is expected to time out. */
const BROKEN_FIND_MS = 3_000

/** Blocks this close to the head are not compared with their receipts yet. */
export const AUDIT_LAG = 3

/** A runtime's matches. They cannot be predicted where gates depend on when hits were found. */
export interface Learned {
  readonly keys: ReadonlySet<string>
  /** The emissions of each gated monitor. */
  readonly emissions: ReadonlyMap<string, ReadonlyArray<ReadonlyArray<Hit>>>
}

interface Item {
  readonly monitor: string
  readonly key: string
  readonly hash: string
  readonly index: number
  /** Identifies an emission. */
  readonly emission: string
  readonly late: boolean
}

const readItems = Effect.fnUntraced(function* ({ storage }: Life) {
  const items: Array<Item> = []
  for (let after = 0; ;) {
    const page = yield* standingPage(storage!, { network: NETWORK, after, limit: 1000 })
    for (const item of page) {
      if (item.kind !== "match" || isRuleMonitor(item.monitor)) continue
      const { event } = JSON.parse(item.payload)
      const [hash, index] = [event.block.hash, indexInBlock(event.log.index)]
      const key = keyOf(item.monitor, hash, index)
      items.push({ monitor: item.monitor, key, hash, index, emission: item.emission ?? key, late: item.late })
    }
    if (page.length < 1000) return items
    after = page.at(-1)!.position
  }
})

const isGated = (monitor: MonitorSetup): monitor is MonitorSetup & { readonly gate: GateSetup } => monitor.gate !== null

const canonicalHits = ({ chain }: Simulation, monitor: MonitorSetup): ReadonlyArray<Hit> =>
  hitsOf(monitor, chain.canonicalLogs(1), (block) => chain.at(block)!.timestamp * 1000)

/** The block before which no hit of a group was found late. */
const lateFrom = ({ chain, providers }: Simulation, monitor: MonitorSetup & { readonly gate: GateSetup }) => {
  const leftOut = providers?.leftOut ?? []
  // Any creation that comes late may bring hits of any group.
  if (monitor.tokens === "children") {
    const first = Math.min(...leftOut.map(({ block }) => block))
    return () => first
  }
  const late = hitsOf(monitor, leftOut, (block) => chain.at(block)?.timestamp ?? 0)
  const firsts = new Map<string, number>()
  for (const hit of late) {
    const group = groupOf(monitor.gate, hit)
    firsts.set(group, Math.min(hit.block, firsts.get(group) ?? Infinity))
  }
  return (group: string) => firsts.get(group) ?? Infinity
}

const placeOf = ({ key, block, index }: Hit) => ({ block, index, hash: key.split(" ")[1]! })

const emissionsOfGate = (
  simulation: Simulation,
  monitor: MonitorSetup & { readonly gate: GateSetup },
  items: ReadonlyArray<Item>,
): ReadonlyArray<ReadonlyArray<Hit>> => {
  const hits = canonicalHits(simulation, monitor)
  const byKey = new Map(hits.map((hit) => [hit.key, hit]))
  const told = Map.groupBy(
    items.filter((item) => item.monitor === monitor.id),
    ({ emission }) => emission,
  )
  const emissions: Array<ReadonlyArray<Hit>> = []
  for (const members of told.values()) {
    const known = members.flatMap(({ key }) => byKey.get(key) ?? [])
    if (known.length === members.length)
      emissions.push(known.toSorted((a, b) => a.block - b.block || a.index - b.index))
    else simulation.violation(`not canonical: the feed shows ${members.map(({ key }) => key).join(", ")}`)
  }
  const wrong = checkLateGate(monitor, hits, emissions, {
    lateFrom: lateFrom(simulation, monitor),
    mayBeLate: (hit) => simulation.mayBeLate(placeOf(hit)),
    mayBeMissing: (hit) => simulation.mayBeMissing(placeOf(hit)),
    wereTakenBack: (from, to) => simulation.wereTakenBack(from, to),
  })
  for (const text of wrong) simulation.violation(text)
  return emissions
}

/** Reads a runtime's matches, and runs the checks that need them. */
export const learn = Effect.fnUntraced(function* (simulation: Simulation, life: Life) {
  if (!simulation.hasLateFinds) return
  const items = yield* readItems(life)
  for (const { monitor, key, hash, index, late } of items) {
    const isPlain = monitor !== CHANGING.id && !simulation.gated.has(monitor)
    if (late && isPlain && !simulation.mayBeLate({ block: 0, hash, index }))
      simulation.violation(`${key} is told late, although no node left it out`)
  }
  simulation.learned = {
    keys: new Set(items.map(({ key }) => key)),
    emissions: new Map(
      simulation.monitors.filter(isGated).map((monitor) => [monitor.id, emissionsOfGate(simulation, monitor, items)]),
    ),
  }
}, Effect.orDie)

/** Waits until the omitted logs are found. Any that remain are violations. */
export const findLate = Effect.fnUntraced(function* (simulation: Simulation, life: Life) {
  if (!simulation.hasLateFinds) return
  const due = simulation.monitors
    .filter((monitor) => !isGated(monitor))
    .flatMap((monitor) => canonicalHits(simulation, monitor))
    .filter((hit) => hit.block <= simulation.confirmed.number - AUDIT_LAG)
    .filter((hit) => simulation.mayBeLate(placeOf(hit)) && !simulation.mayBeMissing(placeOf(hit)))
  let left = due
  const areFound = Effect.map(readItems(life), (items) => {
    const keys = new Set(items.map(({ key }) => key))
    left = due.filter(({ key }) => !keys.has(key))
    return left.length === 0
  })
  yield* waitAsItFalls(
    Effect.orElseSucceed(areFound, () => false),
    () => left.length,
    simulation.mutant === null ? FIND_MS : BROKEN_FIND_MS,
  )
  simulation.log(`${due.length} matches may have been found late`)
  for (const { key, block } of left) simulation.violation(`lost: ${key} of block ${block}, which a node left out`)
})
