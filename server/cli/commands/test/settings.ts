import { Effect } from "effect"
import { decodeDefinition, readSeedFiles, type Seed, seedProblem } from "../../../../core/definitions/for-server.ts"
import { checkValues, type List } from "../../../../core/flow/lists/for-server.ts"
import {
  listWith,
  monitorOf,
  networkOf,
  type Problems,
  type TestSetting,
} from "../../../../core/history/tests/for-server.ts"
import { ListDefinition, problemText } from "../../../../core/model/for-server.ts"
import { idOf, type ReadSeeds } from "../../runtime/offline.ts"

/** Reports the problems of the seeds at the test's key `monitor`. */
const ofTest = (problems: Problems): Problems => problems.map((one) => ({ path: "monitor", message: problemText(one) }))

const locatorOf = (seed: Seed) => (problems: Problems) =>
  ofTest(seed.locate(problems.map((problem) => seedProblem(seed.kind, problem))))

/** Returns a function that finds what the tests of a monitor need. Other seeds may have mistakes. */
export const settingsIn = Effect.fnUntraced(function* (seeds: ReadSeeds) {
  const find = (kind: Seed["kind"], id: string) =>
    Effect.mapError(seeds.find(kind, id), ({ message }) => ofTest([{ path: "", message }]))
  const readLists = yield* Effect.cached(readSeedFiles(seeds.lists))
  const lists = new Map<string, List>()

  const listOf: TestSetting["listOf"] = Effect.fnUntraced(function* (id: string) {
    const read = yield* readLists
    const unread = [...seeds.unread("list"), ...read.problems]
    if (unread.length > 0) return yield* Effect.fail(ofTest(unread))
    const seed = read.seeds.find((one) => idOf(one) === id)
    if (seed !== undefined && !lists.has(id)) {
      const { definition, problems } = decodeDefinition(ListDefinition, seed.input)
      const wrong = definition === null ? problems : yield* checkValues("values", definition.values)
      if (wrong.length > 0) return yield* Effect.fail(locatorOf(seed)(wrong))
      lists.set(id, listWith(id, definition!.values))
    }
    return lists.get(id)
  })

  return Effect.fnUntraced(function* (id: string) {
    const monitor = yield* find("monitor", id)
    const locate = locatorOf(monitor)
    const definition = yield* Effect.mapError(monitorOf(monitor.input), locate)
    const network = yield* find("network", definition.network)
    const source = yield* Effect.mapError(networkOf(network.input), locatorOf(network))
    return { definition, ...source, locate, listOf } satisfies TestSetting
  })
})
