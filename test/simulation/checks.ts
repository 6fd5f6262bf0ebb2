import { Effect } from "effect"
import type { MatchView } from "../../core/definitions/views.ts"
import { indexInBlock } from "../../server/devnet/simulated/faults/numbering.ts"
import { isBackfilled } from "./backfill/backfills.ts"
import type { Life } from "./life.ts"
import { emissionsOf, type Hit, hitsOf } from "./oracle.ts"
import type { Held, Receiver } from "./receivers.ts"
import type { Learned } from "./late-finds.ts"
import { checkRules } from "./rules/checks.ts"
import { isRuleMonitor } from "./rules/matches.ts"
import { CHANGING, NETWORK } from "./setup.ts"
import type { Simulation } from "./simulation.ts"

/*
 * Compares receivers with the oracle twice: first allowing for the remaining dead letters, and again after all are sent.
 *
 * Every seed checks that:
 * - A receiver holds an orphaned match only if it permanently rejected the retraction.
 * - A delivery id always has the same body.
 * - Lives arrive in order, and matches arrive in chain order. Deferred matches keep that order only within their monitor.
 * - A receiver never holds matches from two forks at once.
 * - Nothing is sent for a cursor that a reported checkpoint already covers.
 * - A match that never left the chain is not retracted.
 * - The feed agrees with the receivers.
 * - The action's table agrees with the final chain, and none of its deliveries is failed or parked.
 *
 * With several nodes:
 * - The network keeps up while one node is healthy.
 * - With `finalized`, no match is sent before its block is finalized.
 * - A factory's contract is watched from its creation on the final chain.
 * - Only omitted logs arrive late. They arrive once and from the canonical fork, but in any order, even after the
 *   checkpoint has passed them.
 * - An omitted log may be missing only if the source stopped before auditing it, and could not audit it after the restart.
 *
 * The checks of rules, routing, backfills and repairs are described in their folders.
 */

const timeOf =
  ({ chain }: Simulation) =>
  (block: number) =>
    chain.at(block)!.timestamp * 1000

type Emissions = ReadonlyArray<ReadonlyArray<Hit>>

const computed = new WeakMap<
  Simulation,
  { readonly head: string; readonly learned: Learned | null; readonly emissions: ReadonlyMap<string, Emissions> }
>()

/** The expected matches of each unchanging monitor on the current chain. */
const emissionsNow = (simulation: Simulation): ReadonlyMap<string, Emissions> => {
  const head = simulation.chain.head.hash
  const { learned } = simulation
  const known = computed.get(simulation)
  if (known?.head === head && known.learned === learned) return known.emissions
  const logs = simulation.chain.canonicalLogs(1)
  const emissions = new Map(
    simulation.monitors.map((monitor) => {
      const inTime = () =>
        emissionsOf(
          monitor,
          hitsOf(monitor, logs, timeOf(simulation)).filter((hit) => !isMissing(simulation, hit)),
        )
      return [monitor.id, learned?.emissions.get(monitor.id) ?? inTime()]
    }),
  )
  computed.set(simulation, { head, learned, emissions })
  return emissions
}

/** Whether a hit was never found, and need not be. */
const isMissing = (simulation: Simulation, { key, block, index }: Hit): boolean => {
  if (simulation.learned === null || simulation.learned.keys.has(key)) return false
  return simulation.mayBeMissing({ block, index, hash: key.split(" ")[1]! })
}

/** The emissions that a sink must receive from the unchanging monitors. */
export const dueTo = (simulation: Simulation, sink: string): Emissions =>
  simulation.monitors.filter(({ sinks }) => sinks.includes(sink)).flatMap(({ id }) => emissionsNow(simulation).get(id)!)

/** Anything that holds matches by id. */
interface Holder {
  readonly setup: { readonly id: string }
  readonly held: ReadonlyMap<string, Pick<Held, "key" | "value">>
}

const heldByKey = ({ held }: Holder, violation: (text: string) => void) => {
  const byKey = new Map<string, { readonly id: string; readonly value: string }>()
  for (const [id, { key, value }] of held) {
    if (byKey.has(key)) violation(`two ids for ${key}: ${byKey.get(key)!.id} and ${id}`)
    byKey.set(key, { id, value })
  }
  return byKey
}

/** The differences between a sink's actual and expected matches. */
export const checkHeld = (
  simulation: Simulation,
  receiver: Holder,
  excused: { readonly missing: (hit: Hit) => boolean; readonly phantom: (match: string) => boolean },
): void => {
  const violation = (text: string) => simulation.violation(`${receiver.setup.id}: ${text}`)
  const held = heldByKey(receiver, violation)
  for (const hit of dueTo(simulation, receiver.setup.id).flat()) {
    const found = held.get(hit.key)
    held.delete(hit.key)
    if (found === undefined && !excused.missing(hit)) violation(`lost: ${hit.key} of block ${hit.block}:${hit.index}`)
    if (found !== undefined && BigInt(found.value) !== hit.value) violation(`${hit.key} has the value ${found.value}`)
  }
  for (const [key, { id }] of held) if (!excused.phantom(id)) violation(`not canonical: ${id}, ${key}`)
}

/** Checks that an emission arrived as one message, for sinks that never split digests. */
export const checkTogether = (simulation: Simulation, receiver: Receiver): void => {
  const { id, splits } = receiver.setup
  if (splits) return
  const told = new Map<string, { readonly match: string; readonly together: ReadonlyArray<string> }>()
  for (const [match, { key, together }] of receiver.held) told.set(key, { match, together })
  for (const emission of dueTo(simulation, id)) {
    if (!simulation.gated.has(emission[0]!.monitor)) continue
    const keys = emission.map(({ key }) => key)
    for (const key of keys) {
      const found = told.get(key)
      if (found === undefined || simulation.isLetter(id, found.match)) continue
      if (found.together.join() !== keys.join()) {
        simulation.violation(`${id}: ${key} came with ${found.together.join(", ")}, not with ${keys.join(", ")}`)
      }
    }
  }
}

/** Checks that the feed holds all expected matches. Returns their ids. */
export const checkFeed = (simulation: Simulation, life: Life) =>
  Effect.gen(function* () {
    const shown = new Set<string>()
    const ids = new Set<string>()
    const ofRules: Array<MatchView> = []
    for (let after: string | null = null; ;) {
      const page: { readonly items: ReadonlyArray<any>; readonly hasNextPage: boolean; readonly endCursor: string } =
        yield* life.parts!.feed.matches({ network: NETWORK, first: 1000, after })
      for (const { match } of page.items) {
        ids.add(match.id)
        if (isRuleMonitor(match.monitor)) ofRules.push(match)
        if (match.monitor === CHANGING.id || isRuleMonitor(match.monitor) || isBackfilled(match.monitor)) continue
        const key = `${match.monitor} ${match.event.block.hash} ${indexInBlock(match.event.log.index)}`
        if (shown.has(key)) simulation.violation(`the feed shows ${key} twice`)
        shown.add(key)
      }
      if (!page.hasNextPage) break
      after = page.endCursor
    }
    for (const { key, block } of [...emissionsNow(simulation).values()].flat(2))
      if (!shown.delete(key) && !simulation.repairs?.prunesMatches)
        simulation.violation(`the feed does not show ${key} of ${block}`)
    for (const key of shown) simulation.violation(`the feed shows ${key}, which is not canonical`)
    if (simulation.rules !== null) yield* checkRules(simulation, life, ofRules)
    return ids
  }).pipe(
    Effect.catch((error) =>
      Effect.sync(() => {
        simulation.violation(`the feed cannot be read: ${error.message}`)
        return new Set<string>()
      }),
    ),
  )

/** Checks the changing monitor: no phantom matches, and none lost after it took effect. */
export const checkChanging = (
  simulation: Simulation,
  receiver: Receiver,
  versions: ReadonlyArray<number>,
  present: {
    readonly above: number
    readonly effectiveFrom: { readonly primary: number; readonly secondary: number } | null
  },
): void => {
  const violation = (text: string) => simulation.violation(`${receiver.setup.id}: ${text}`)
  const held = heldByKey(receiver, violation)
  const logs = simulation.chain.canonicalLogs(1)
  const least = Math.min(...versions)
  const possible = new Set(hitsOf({ ...CHANGING, above: least }, logs, timeOf(simulation)).map(({ key }) => key))
  for (const [key, { id }] of held) if (!possible.has(key)) violation(`not canonical: ${id}, ${key}`)
  const { effectiveFrom, above } = present
  if (effectiveFrom === null) return
  for (const hit of hitsOf({ ...CHANGING, above }, logs, timeOf(simulation))) {
    const { key, block, index } = hit
    const isBehind =
      block > effectiveFrom.primary || (block === effectiveFrom.primary && 2 ** 20 + index > effectiveFrom.secondary)
    if (isBehind && !held.has(key) && !isMissing(simulation, hit)) {
      violation(`lost: ${key} of block ${block}:${index}, behind ${JSON.stringify(effectiveFrom)}`)
    }
  }
}
