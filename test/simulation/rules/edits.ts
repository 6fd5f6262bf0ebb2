import { Effect, Fiber } from "effect"
import type { Random } from "../../../server/devnet/simulated/random.ts"
import { mine } from "../chain-events.ts"
import type { Driver } from "../drive.ts"
import type { Parts } from "../life.ts"
import { JOURNAL_DEPTH } from "../setup.ts"
import { waitWhile } from "../waits.ts"
import type { Simulation } from "../simulation.ts"
import type { Edit } from "./history.ts"
import { EDITED, edited, LIMITS, ruleDefinition } from "./monitors.ts"
import { ACCOUNTS } from "./traffic.ts"

/** A list to change, `deposits` with `since`, or the edited monitor. */
export type EditKind = "deposits" | "own" | "vaults" | "since" | "monitor"

export const EDIT_KINDS: ReadonlyArray<EditKind> = ["deposits", "deposits", "own", "vaults", "since", "monitor"]

/** How long a change waits for the source to read ahead, in real ms. A paused network never does. */
const READ_AHEAD_MS = 500

const drawEdit = (simulation: Simulation, random: Random, kind: EditKind): Edit | null => {
  const { history, monitors } = simulation.rules!
  if (kind === "monitor") {
    const [limit, remove] = [random.pick(LIMITS), history.members(EDITED.id)]
    return monitors.includes(EDITED) ? { subject: EDITED.id, add: remove.includes(limit) ? [] : [limit], remove } : null
  }
  if (kind === "since") {
    if (simulation.providers?.lineup.gates === false) return null
    const back = random.between(0, random.chance(0.2) ? JOURNAL_DEPTH + 30 : 20)
    const since =
      simulation.chain.at(Math.max(0, simulation.chain.head.number - back))!.timestamp + random.between(-1, 1)
    return { subject: "deposits", add: [random.pick(ACCOUNTS)], remove: [], since }
  }
  const values = random.shuffle(ACCOUNTS).slice(0, random.between(1, 2))
  const members = history.members(kind)
  const { add = [], remove = [] } = Object.groupBy(values, (value) => (members.includes(value) ? "remove" : "add"))
  return { subject: kind, add, remove }
}

const request = ({ resources }: Parts, { subject, add, remove, since }: Edit): Effect.Effect<unknown, Error> =>
  subject === EDITED.id
    ? resources.putMonitor(ruleDefinition(edited(add[0] ?? remove[0]!), add.length > 0))
    : resources.changeList(subject, { add, remove, since: since === undefined ? undefined : new Date(since * 1000) })

/** Makes a random edit. If the runtime is killed meanwhile, the history has the edit exactly if it was committed. */
export const edit = Effect.fnUntraced(function* (
  simulation: Simulation,
  driver: Driver,
  random: Random,
  kind: EditKind,
) {
  const rules = simulation.rules!
  const drawn = drawEdit(simulation, random, kind)
  if (drawn === null) return
  if (kind !== "monitor" && random.chance(0.4)) {
    rules.committing.closeUnsafe()
    mine(simulation, random, random.between(2, 6))
    yield* waitWhile(() => !rules.hasReadAhead && !driver.life.isOver, READ_AHEAD_MS)
  }
  rules.requested = drawn
  // Detached, because a killed runtime never finishes its uninterruptible steps.
  yield* driver.change(`edit ${kind}`, (parts) => Effect.flatMap(Effect.forkDetach(request(parts, drawn)), Fiber.join))
  yield* waitWhile(() => rules.isCommitting, Infinity)
  rules.requested = null
  rules.committing.openUnsafe()
})
