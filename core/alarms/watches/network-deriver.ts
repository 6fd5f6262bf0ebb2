/*
 * Keeps the derivations of one network up to date, by choosing what to ask its nodes next. Inspections and backtests run in
 * the background, and leave their results in memory (progress.ts). Each turn first commits what follows from those
 * (committer.ts), and then starts the most urgent work.
 *
 * There is no queue of this work. What is due follows from the stored watches and derivations, so a crash or a new owner
 * only repeats some reading.
 */
import { Clock, Effect } from "effect"
import type { Derivation } from "../../model/watch.ts"
import { SourceUnavailable } from "../../plugin/contract/error.ts"
import type { Plugins } from "../../plugin/registry.ts"
import { Engine } from "../../runtime/engine/engine.ts"
import { makeBacktests } from "../../services/trials/backtests.ts"
import { type Attempt, makeAttempts } from "./attempts.ts"
import { makeCommitter } from "./committer.ts"
import { countPast, type Firing, isWhollyCounted, makeFiringFinder } from "./noise.ts"
import { NetworkProgress, type AddressProgress } from "./progress.ts"
import { type Due, makeRefresher } from "./refresh/refresher.ts"
import type { WatchTarget } from "./targets.ts"
import { makeMonitorGenerator } from "./monitor-generator.ts"

/** How many backtests in a row may miss blocks before their monitors stay as they are. */
const COUNT_TRIES = { whileHealthy: 3, atMost: 10 }
/** The order in which addresses get the node. Null is an address whose stored inspections lack something. */
const URGENCY: ReadonlyArray<Due | null> = ["event", "look", "first", null, "routine"]

/**
 * When an address was added, or 0 if that is unknown. The oldest gets its first inspection first, because a
 * controller's monitor begins with the first address that needs it.
 */
const addedAt = (derivation: Derivation | undefined): number => derivation?.added?.at ?? 0

const toInspect = ({ key }: WatchTarget) => `inspect ${key}`
const toLook = ({ key }: WatchTarget) => `follow the transfers of ${key}`
const toCount = ({ key }: WatchTarget) => `backtest the monitors of ${key}`

/**
 * Returns one turn of the job that derives the monitors of a network.
 *
 * @param wake asks for another turn
 */
export const makeNetworkDeriver = Effect.fnUntraced(function* (
  network: string,
  targets: () => ReadonlyArray<WatchTarget>,
  wake: () => void,
) {
  const engine = yield* Engine
  const { catalog } = engine
  // The deriver has its own backtests, so that it never takes the capacity of one that somebody asks for.
  const backtests = yield* makeBacktests()
  const attempts = yield* makeAttempts(wake)
  const refresher = yield* makeRefresher(network, targets)
  const currentGenerator = Effect.suspend(() =>
    makeMonitorGenerator(backtests, catalog.networks.get(network)!.definition),
  )
  const firingFinder = makeFiringFinder(catalog, network)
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

  const derivationOf = ({ key }: WatchTarget) => catalog.watches.derivations.get(key)
  // The supervisor is looked up each time, because the network may not have started yet, and can be replaced.
  const supervisor = Effect.suspend(() => engine.supervisor(network))
  const isOwned = Effect.isSuccess(Effect.flatMap(supervisor, ({ ownership }) => ownership))
  const isHealthy = () =>
    engine.activity(network)?.conditions.every(({ code, sink }) => code === "network_idle" || sink !== undefined)

  /** The last result of `headAt`, which the addresses that were added together share. */
  let pastHead: { readonly at: number; readonly primary: number | undefined } | undefined

  /**
   * Inspects what an address lacks, and the address itself if that `isDue`. The results wait in memory for the next
   * commit.
   */
  const inspect = Effect.fnUntraced(function* (target: WatchTarget, pending: AddressProgress, isDue: boolean) {
    const generator = yield* currentGenerator
    const derivation = derivationOf(target)
    // A refresh keeps the values that it has.
    const needed =
      pending.lacks?.values ?? (derivation?.inspectedAt == null ? generator.valueAddresses(target.choices) : [])
    for (const text of needed) if (!values.has(text)) values.set(text, yield* generator.inspect(text, { brief: true }))
    if (!isDue && !pending.lacks?.inspection) return
    const startedAt = yield* Clock.currentTimeMillis
    const { added } = derivation ?? {}
    if (added?.head === null && pastHead?.at !== added.at)
      pastHead = { at: added.at, primary: yield* generator.headAt(added.at) }
    pending.headWhenAdded = added && (added.head ?? pastHead!.primary)
    const { found, marks } = yield* refresher.inspect(generator, target, derivation, pending.headWhenAdded)
    pending.marks = marks
    // Inspections are told apart by their time.
    pending.inspected = [Math.max(startedAt, (derivationOf(target)?.inspectedAt ?? 0) + 1), found]
  })

  /** Backtests the monitors of an address that keep firing. What was counted is decided, and the rest is tried again. */
  const count = Effect.fnUntraced(function* (target: WatchTarget, pending: AddressProgress, firing: Firing) {
    const tries = (attempts.failureOf(toCount(target))?.count ?? 0) + 1
    const isLast = tries >= (isHealthy() ? COUNT_TRIES.whileHealthy : COUNT_TRIES.atMost)
    const offers = yield* countPast(yield* currentGenerator, catalog, derivationOf(target)!, firing).pipe(
      Effect.catch((error) =>
        isLast
          ? Effect.as(Effect.logWarning(`could not ${toCount(target)}: ${error.message}`), [])
          : Effect.fail(error),
      ),
    )
    const unread = offers.filter((offer) => !isLast && !isWhollyCounted(offer)).flatMap(({ monitors }) => monitors)
    const decided = new Map(firing.entries().filter(([id]) => unread.every(({ definition }) => definition.id !== id)))
    if (decided.size > 0) pending.backtested = { firing: decided, offers }
    if (decided.size < firing.size) return yield* new SourceUnavailable({ reason: "some blocks were not read" })
  })

  /**
   * The attempts that are wanted now, in two ranks: inspections by their urgency, and then backtests. Inspections come
   * first, because they bring the monitors.
   */
  const wantedAt = (now: number) => {
    const all = targets().map((target) => {
      const pending = progress.of(target, now)
      const derivation = derivationOf(target)
      return {
        target,
        pending,
        derivation,
        due: pending.inspected === undefined ? refresher.dueOf(target, derivation, now) : null,
      }
    })
    const inspections = all
      .filter(({ pending, due }) => due !== null || progress.stillLacks(pending))
      .toSorted(
        (a, b) => URGENCY.indexOf(a.due) - URGENCY.indexOf(b.due) || addedAt(a.derivation) - addedAt(b.derivation),
      )
      .map(({ target, pending, derivation, due }) =>
        due === "look" && !progress.stillLacks(pending)
          ? ([
              toLook(target),
              Effect.flatMap(currentGenerator, (generator) => refresher.look(generator, target, derivation!)),
            ] as const)
          : ([toInspect(target), inspect(target, pending, due !== null)] as const),
      )
    if (all.every(({ pending, derivation }) => derivation?.inspectedAt != null && !pending.inspected && !pending.lacks))
      values.clear()
    const counts = all.flatMap(({ target, pending }) => {
      const firing = firingFinder.of(target)
      return firing.size > 0 && !pending.backtested ? [[toCount(target), count(target, pending, firing)] as const] : []
    })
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
    yield* refresher.poll(now)
    yield* committer.commitDue(now)
    if (engine.activity(network)?.state === "PAUSED") return yield* attempts.advance<never>()
    yield* refresher.pollArrivals(now)
    yield* firingFinder.poll(targets(), now)
    return yield* attempts.advance(...wantedAt(now))
  })

  return turn
})
