import { Effect, Fiber } from "effect"
import type { Random } from "../../../server/devnet/simulated/random.ts"
import { happen, mine } from "../chain-events.ts"
import type { Driver } from "../drive.ts"
import type { Parts } from "../life.ts"
import { calm } from "../moods.ts"
import { NETWORK } from "../setup.ts"
import { waitWhile } from "../waits.ts"
import type { Simulation } from "../simulation.ts"
import { routedDefinition } from "./routing.ts"
import { DESTINATIONS, FLEETING, ROUTED_MONITORS, ROUTED_SINKS } from "./setup.ts"
import type { Config, Selection } from "./timeline.ts"

const SEVERITIES = ["info", "warning", "critical"]
const TEAMS = ["a", "b"]
const ROUTES = ["first", "second", "third"]
const SILENCES = ["one", "two", "three"]
const SINK_IDS = ROUTED_SINKS.map(({ id }) => id)

/** Longer than any seed runs, in ms. */
const DAY = 86_400_000

/** In real ms: for the runtime to accept an edit, to read new blocks, and to act on the end of a silence. */
const PATIENCE_MS = { edit: 5_000, read: 10_000, act: 300 }

/** Puts a resource, or deletes it without a `value`. */
type Edit = { [Kind in keyof Config]: { kind: Kind; id: string; value: Config[Kind][string] } }[keyof Config]

const someOf = <A>(random: Random, all: ReadonlyArray<A>, least = 1): Array<A> =>
  random.shuffle(all).slice(0, random.between(least, all.length))

/** Every selection names its monitors or a label, so that the simulation's other monitors keep their sinks. */
const selectionOf = (random: Random): Selection => ({
  ...(random.chance(0.3) ? { labels: { team: random.pick(TEAMS) } } : { monitors: someOf(random, ROUTED_MONITORS, 3) }),
  ...(random.chance(0.3) && { severity: someOf(random, SEVERITIES, 2) }),
  ...(random.chance(0.2) && { networks: [random.chance(0.7) ? NETWORK : "another"] }),
})

const DRAWS: Record<string, (random: Random, now: number) => Edit> = {
  route: (random) => ({
    kind: "routes",
    id: random.pick(ROUTES),
    value: random.chance(0.2) ? undefined : { match: selectionOf(random), sinks: someOf(random, SINK_IDS, 2) },
  }),
  silence: (random, now) => ({
    kind: "silences",
    id: random.pick(SILENCES),
    value: {
      match: random.chance(0.3) ? {} : selectionOf(random),
      until: new Date(now + (random.chance(0.25) ? DAY : random.between(1_000, 30_000))).toISOString(),
      ...(random.chance(0.5) && { sinks: someOf(random, DESTINATIONS) }),
    },
  }),
  unsilence: (random) => ({ kind: "silences", id: random.pick(SILENCES), value: undefined }),
  monitor: (random) => {
    const id = random.pick([...ROUTED_MONITORS, FLEETING.id])
    const value = {
      ...(random.chance(0.7) && { severity: random.pick(SEVERITIES) }),
      labels: random.chance(0.8) ? { team: random.pick(TEAMS) } : {},
      sinks: random.chance(0.5) ? [] : someOf(random, SINK_IDS),
      enabled: id !== FLEETING.id || random.chance(0.8),
    }
    return { kind: "monitors", id, value: id === FLEETING.id && random.chance(0.3) ? undefined : value }
  },
}

const request = (
  { resources }: Parts,
  { kind, id, value }: Edit,
): Effect.Effect<unknown, { readonly _tag: string }> => {
  switch (kind) {
    case "routes":
      return value ? resources.putRoute({ id, ...value }) : resources.deleteRoute(id)
    case "silences":
      return value ? resources.putSilence({ id, ...value }) : resources.deleteSilence(id)
    case "monitors":
      // Without `discard`, it is refused while the monitor has a backlog.
      return value ? resources.putMonitor(routedDefinition(id, value)) : resources.deleteMonitor(id)
  }
}

/** Repeats an edit until a runtime confirms it, and starts another if one is killed meanwhile. */
const apply = Effect.fnUntraced(function* (simulation: Simulation, driver: Driver, draw: (now: number) => Edit) {
  const { timeline, now } = simulation.routing!
  let edit = draw(now())
  const { kind, id } = edit
  const before = timeline.current[kind][id]
  for (const startedAt = performance.now(); performance.now() - startedAt < PATIENCE_MS.edit * 10;) {
    if (driver.life.isOver) yield* Effect.andThen(driver.life.bury, driver.start)
    const { parts, died } = driver.life
    const { current } = timeline
    timeline.request({ ...current, [kind]: { ...current[kind], [id]: edit.value } }, now())
    // Detached, because a killed runtime never finishes its uninterruptible steps.
    const outcome = yield* Effect.flatMap(Effect.forkDetach(request(parts!, edit)), Fiber.join).pipe(
      Effect.match({ onSuccess: () => "done", onFailure: ({ _tag }) => _tag }),
      Effect.raceFirst(Effect.as(died, "killed")),
    )
    simulation.log(`${outcome} at ${new Date(now()).toISOString()}: ${JSON.stringify(edit)}`)
    if (outcome === "done" || outcome === "NotFound") return timeline.confirm(now())
    // The silence has expired before it was stored, or the monitor has a backlog.
    if (outcome !== "killed") edit = { kind, id, value: kind === "monitors" ? before : undefined } as Edit
  }
  simulation.violation(`could not apply ${JSON.stringify(edit)}`)
})

/** Changes routes, silences and monitors while new blocks are being read. */
export const editRouting = Effect.fnUntraced(function* (simulation: Simulation, driver: Driver) {
  const { random } = simulation.routing!
  mine(simulation, random, random.between(1, 4))
  for (let left = random.between(1, 3); left > 0; left--) {
    yield* waitWhile(() => true, random.between(0, 20))
    yield* apply(simulation, driver, (now) => random.pick(Object.values(DRAWS))(random, now))
  }
})

/** The steps from the end of a silence to the stored outcome of the alerts that it held. */
export const UNSILENCING = ["change", "commitLate", "settle", "deliver"].flatMap((step) => [
  `${step}:before`,
  `${step}:after`,
])

/** Silences everything for some blocks, ends all silences, and kills the runtime at a point if it gets there. */
export const endSilences = Effect.fnUntraced(function* (simulation: Simulation, driver: Driver, point: string | null) {
  const { random } = simulation.routing!
  const remove = (id: string) => apply(simulation, driver, () => ({ kind: "silences", id, value: undefined }))
  simulation.log(`round: end silences, and kill at ${point}`)
  simulation.moods = calm
  const value = (now: number) => ({ match: {}, until: new Date(now + DAY).toISOString() })
  yield* apply(simulation, driver, (now) => ({ kind: "silences", id: "all", value: value(now) }))
  for (const id of SILENCES) yield* remove(id)
  mine(simulation, random, random.between(8, 16))
  yield* waitWhile(() => simulation.committed < simulation.confirmed.number, PATIENCE_MS.read)
  if (point === null) return yield* remove("all")
  const { life } = driver
  simulation.points.arm({ point, passing: 1 }, () => life.die())
  yield* remove("all")
  yield* waitWhile(() => !life.isOver, PATIENCE_MS.act)
  simulation.points.disarm()
  if (random.chance(0.5))
    happen(simulation, random, { _tag: "Reorg", depth: random.between(2, 15), longer: 1, same: false })
  if (driver.life.isOver) yield* Effect.andThen(driver.life.bury, driver.start)
})
