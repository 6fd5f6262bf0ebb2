import { Effect, Predicate, References, Stream } from "effect"
import { RANGE } from "../../../../core/history/backtest/for-server.ts"
import type { BacktestItem, BacktestRange } from "../../../../core/index.ts"
import { CommandFailed } from "../../client/command-failed.ts"
import { idOf, openSeeds, resourcesWith } from "../../runtime/offline.ts"
import type { Item, Named, Run } from "./items.ts"
import { refusedSeed } from "./monitor-file.ts"
import { positionNoun } from "../../../../core/model/for-server.ts"

/** The backtests of an engine in memory that never starts. */
export const withSeeds = Effect.fnUntraced(
  function* (directory: string, named: ReadonlyArray<Named>, range: BacktestRange, saveTest: boolean) {
    const seeds = yield* openSeeds(directory)
    const monitors = yield* Effect.forEach(named, (one) =>
      typeof one === "string" ? seeds.find("monitor", one) : Effect.succeed(one),
    )
    const networks = monitors.map(({ input }) => input["network"]).filter(Predicate.isString)
    const resources = yield* resourcesWith(seeds, networks, monitors)

    const itemOf = (item: BacktestItem): Item => {
      if (item._tag !== "BacktestMatch") return item
      const { _tag, match, payload, emission } = item
      const text = Effect.map(resources.message(match), (message) => message.text)
      return { _tag, payload, emission, block: match.cursor.primary, time: match.time, text }
    }
    const views = yield* resources.networks
    return monitors.map((seed): Run => ({
      id: idOf(seed),
      noun: positionNoun(views.find(({ id }) => id === seed.input["network"])?.isChain ?? true),
      items: resources.backtest(seed.input, range, { saveTest }).pipe(
        Stream.map(itemOf),
        Stream.mapError((cause) =>
          cause._tag === "Refused" && cause.resource !== RANGE
            ? refusedSeed(seed, cause.problems)
            : new CommandFailed({ cause, reason: cause.message }),
        ),
      ),
    }))
  },
  // The log goes to standard output, which belongs to the result.
  Effect.provideService(References.MinimumLogLevel, "None"),
)
