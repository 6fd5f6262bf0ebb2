/* The releases of the program: what each one selects, and from which block. */
import type { StreamOptions } from "../../../core/index.ts"
import type { Random } from "../../../server/devnet/simulated/random.ts"
import { TOKENS } from "./chain.ts"
import { type Network, NETWORKS } from "./scene.ts"

export interface Selection {
  readonly id: string
  readonly network: Network
  readonly tokens: ReadonlyArray<number>
  /** Goes into a predicate that is always true, so that it changes the definition and no match. */
  readonly wording: number
}

export interface Release {
  readonly monitors: ReadonlyArray<Selection>
  readonly from: "beginning" | Readonly<Record<Network, number>>
}

/** What all releases of a seed have in common. */
export interface Habits {
  /** With `"continue"`, all releases select the same, because the oracle cannot know where each one took over. */
  readonly ifChanged: "rebuild" | "continue"
  /** The options of the reader of `Feed.stream`. Null if the program has none. */
  readonly stream: Pick<StreamOptions, "ifChanged"> | null
  /** Whether networks have a `start`. Otherwise they start at the head. */
  readonly hasStart: boolean
  readonly blockRange: number
  readonly feedRetention: number
  /** How long a read of the runtime's database may take, and how long a batch's transaction takes, in polls. */
  readonly slowestRead: number
  readonly transaction: number
}

export const drawHabits = (random: Random): Habits => {
  const ifChanged = random.chance(0.25) ? "continue" : "rebuild"
  const followsStored = ifChanged === "continue" && random.chance(0.6)
  return {
    ifChanged,
    stream: followsStored ? {} : random.chance(0.4) ? { ifChanged } : null,
    hasStart: random.chance(0.5),
    blockRange: random.pick([4, 10, 1000]),
    feedRetention: random.pick([1, 5]),
    slowestRead: random.pick([0.01, 0.3, 2]),
    transaction: random.pick([0, 0.01, 0.4]),
  }
}

const drawTokens = (random: Random) => random.shuffle(TOKENS).slice(0, random.between(1, 2)).toSorted()

const drawFrom = (random: Random, { hasStart }: Habits): Release["from"] => {
  // The higher number can be after the network's start, and even after the head.
  const block = () => random.between(1, random.chance(0.85) ? 8 : 45)
  return hasStart && random.chance(0.2) ? "beginning" : { eth: block(), base: block() }
}

const drawMonitor = (random: Random, id: string, network: Network): Selection => ({
  id,
  network,
  tokens: drawTokens(random),
  wording: 0,
})

/** A monitor for each network, and sometimes a third, which may select the same events as one of those. */
const drawMonitors = (random: Random): ReadonlyArray<Selection> => [
  ...NETWORKS.map((network) => drawMonitor(random, `on-${network}`, network)),
  ...(random.chance(0.5) ? [drawMonitor(random, "extra", random.pick(NETWORKS))] : []),
]

export const firstRelease = (random: Random, habits: Habits): Release => ({
  monitors: drawMonitors(random),
  from: drawFrom(random, habits),
})

export const editOf = (random: Random, { ifChanged }: Habits, monitor: Selection): Selection => ({
  ...monitor,
  wording: monitor.wording + 1,
  ...(ifChanged === "rebuild" && { tokens: drawTokens(random) }),
})

export const onlyOn = (network: Network, release: Release): Release => ({
  ...release,
  monitors: release.monitors.filter((monitor) => monitor.network === network),
})

/** A release that differs from the last, with the name of the change. */
export const nextRelease = (random: Random, habits: Habits, last: Release): readonly [string, Release] => {
  const edited = random.pick(last.monitors)
  const monitors = last.monitors.map((one) => (one === edited ? editOf(random, habits, one) : one))
  if (habits.ifChanged === "continue") return ["an edit that continues", { ...last, monitors }]
  return random.pick([
    ["an edit that rebuilds", { ...last, monitors }],
    ["an edit that rebuilds", { ...last, monitors }],
    ["other monitors", { ...last, monitors: drawMonitors(random) }],
    ["another first block", { ...last, from: drawFrom(random, habits) }],
    ["a network that leaves", onlyOn(edited.network, last)],
  ] as const)
}
