/*
 * Keeps the derivations of one network up to date, by choosing what to ask its nodes next. Inspections and backtests run in
 * the background, and leave their results in memory (progress.ts). Each turn first commits what follows from those
 * (committer.ts), and then starts the most urgent work. So a kill only repeats some reading.
 */
import { Clock, Effect } from "effect"
import type { Derivation } from "../../model/watch.ts"
import { SourceUnavailable } from "../../plugin/contract/error.ts"
import type { Plugins } from "../../plugin/registry.ts"
import { Engine } from "../../runtime/engine/engine.ts"
import { makeBacktests } from "../trials/backtests.ts"
import { type Attempt, makeAttempts } from "./attempts.ts"
import { makeCommitter } from "./committer.ts"
import { existingOn } from "./draft.ts"
import { countPast, isWhollyCounted } from "./noise.ts"
import { NetworkProgress, type Progress } from "./progress.ts"
import { type Due, makeRefresher } from "./refresh/refresher.ts"
import { stateOf } from "./state.ts"
import type { Target } from "./targets.ts"
import { makeMonitorGenerator } from "./monitor-generator.ts"

/** After so many backtests without all blocks, monitors are taken or left out uncounted, as `add` does after one. */
const COUNT_TRIES = { whileHealthy: 3, atMost: 10 }
/** The order in which addresses get the node. Null is an address whose stored inspections lack something. */
const URGENCY: ReadonlyArray<Due | null> = ["event", "look", "first", null, "routine"]

const toInspect = ({ key }: Target) => `inspect ${key}`
const toLook = ({ key }: Target) => `follow the transfers of ${key}`
const toCount = ({ key }: Target) => `backtest the monitors of ${key}`

/** @param wake asks for another turn */
export const makeNetworkDeriver = Effect.fnUntraced(function* (
  network: string,
  targets: () => ReadonlyArray<Target>,
  wake: () => void,
) {
  const engine = yield* Engine
  const { catalog } = engine
  // Its own, so that it never takes the room of a backtest that somebody asks for.
  const backtests = yield* makeBacktests()
  const attempts = yield* makeAttempts(wake)
  const refresher = yield* makeRefresher(network)
  const currentGenerator = Effect.suspend(() =>
    makeMonitorGenerator(backtests, catalog.networks.get(network)!.definition),
  )
  const progress = new NetworkProgress()
  const { addresses, values } = progress
  const committer = yield* makeCommitter({
    network,
    targets,
    progress,
    currentGenerator,
    failureOf: (target) => attempts.failureOf(toInspect(target)),
    dueOf: refresher.dueOf,
  })

  const lastOf = ({ key }: Target) => catalog.watches.derivations.get(key)
  const isOwned = Effect.isSuccess(Effect.flatMap(engine.supervisor(network), ({ ownership }) => ownership))
  const isHealthy = () =>
    engine.activity(network)?.conditions.every(({ code, sink }) => code === "network_idle" || sink !== undefined)

  const inspect = Effect.fnUntraced(function* (target: Target, own: Progress, isDue: boolean) {
    const generator = yield* currentGenerator
    const last = lastOf(target)
    // A refresh keeps the values that it has.
    const needed = own.lacks?.values ?? (last?.inspectedAt == null ? generator.valueAddresses(target.choices) : [])
    for (const text of needed) if (!values.has(text)) values.set(text, yield* generator.inspect(text, { brief: true }))
    if (!isDue && !own.lacks?.inspection) return
    const startedAt = yield* Clock.currentTimeMillis
    const { found, marks } = yield* refresher.inspect(generator, target, last)
    own.marks = marks
    // Inspections are told apart by their time.
    own.inspected = [Math.max(startedAt, (lastOf(target)?.inspectedAt ?? 0) + 1), found]
  })

  const count = Effect.fnUntraced(function* (target: Target, own: Progress, last: Derivation) {
    const offers = yield* countPast(yield* currentGenerator, target, last, existingOn(catalog, network))
    const tries = (attempts.failureOf(toCount(target))?.count ?? 0) + 1
    const isLast = tries >= (isHealthy() ? COUNT_TRIES.whileHealthy : COUNT_TRIES.atMost)
    const decided = offers.filter((offer) => isLast || isWhollyCounted(offer))
    if (decided.length > 0 || offers.length === 0) own.offers = decided
    if (decided.length < offers.length) return yield* new SourceUnavailable({ reason: "some blocks were not read" })
  })

  /** What has just happened comes first. Inspections come before any backtest, because they bring the essential monitors. */
  const wantedAt = (now: number) => {
    const all = targets().map((target) => {
      const [own, last] = [progress.of(target, now), lastOf(target)]
      return { target, own, last, due: own.inspected === undefined ? refresher.dueOf(target, last, now) : null }
    })
    const inspections = all
      .filter(({ own, due }) => due !== null || progress.stillLacks(own))
      .toSorted((a, b) => URGENCY.indexOf(a.due) - URGENCY.indexOf(b.due))
      .map(({ target, own, last, due }) =>
        due === "look" && !progress.stillLacks(own)
          ? ([
              toLook(target),
              Effect.flatMap(currentGenerator, (generator) => refresher.look(generator, target, last!)),
            ] as const)
          : ([toInspect(target), inspect(target, own, due !== null)] as const),
      )
    if (all.every(({ own, last }) => last?.inspectedAt != null && !own.inspected && !own.lacks)) values.clear()
    const counts = all.flatMap(({ target, own, last }) =>
      stateOf(last).uncounted.length > 0 && !own.offers ? [[toCount(target), count(target, own, last!)] as const] : [],
    )
    return [inspections, counts].map((rank) => new Map<string, Attempt<Plugins>>(rank))
  }

  const turn = Effect.gen(function* () {
    if (!(yield* isOwned)) {
      yield* attempts.advance<never>()
      addresses.clear()
      refresher.forget()
      return yield* committer.commitAdoptions()
    }
    const now = yield* Clock.currentTimeMillis
    for (const key of addresses.keys()) if (!catalog.watches.addresses.has(key)) addresses.delete(key)
    yield* refresher.poll(targets(), now)
    yield* committer.commitDue(now)
    return yield* attempts.advance(...(engine.activity(network)?.state === "PAUSED" ? [] : wantedAt(now)))
  })

  return turn
})
